/** Draws markers for the user's actions on top of the cluster diagram. */

import { byId, svg } from "../page/dom.js";

export class Overlay {
  #layer;

  /** @param {string} name */
  constructor(name) {
    this.#layer = svg("g", { class: name, "aria-hidden": "true" });
  }

  /** @param {Element[]} marks */
  draw(marks) {
    const diagram = byId("ring").lastElementChild; // this element is recreated for each run
    if (this.#layer.parentNode !== diagram) diagram?.append(this.#layer);
    this.#layer.replaceChildren(...marks);
  }
}

/**
 * Return the pointer's position in diagram units.
 * @param {MouseEvent} event @returns {import("./geometry.js").Point}
 */
export function pointAt({ clientX, clientY }) {
  const matrix = byId("ring").lastElementChild.getScreenCTM();
  return new DOMPoint(clientX, clientY).matrixTransform(matrix.inverse());
}

/** Controls for partitioning the cluster, either by drawing a line between servers or with checkboxes. */

import { serverPoints, sidesOfLine } from "../drawing/geometry.js";
import { Overlay, pointAt } from "../drawing/overlay.js";
import { byId, h, setText, svg } from "../page/dom.js";

/** @typedef {import("../drawing/geometry.js").Point} Point */
/** @typedef {import("../run/player.js").Moment} Moment */

const MIN_LINE_LENGTH = 60; // minimum line length in diagram units; a shorter drag is treated as a click

export class PartitionControls {
  #overlay = new Overlay("line");
  /** The line's starting point. @type {Point | null} */
  #from = null;
  #names = "";

  /** @param {import("./message_controls.js").Act} act @param {() => Moment | undefined} moment */
  constructor(act, moment) {
    this.act = act;
    this.moment = moment;
    const ring = byId("ring");
    ring.addEventListener("pointerdown", this.#begin);
    addEventListener("pointermove", (event) => this.#from && this.#drawLine(this.#from, pointAt(event)));
    addEventListener("pointerup", this.#end);
    addEventListener("keydown", ({ key }) => key === "Escape" && this.#clear());
    byId("part").addEventListener("submit", (/** @type {Event} */ event) => {
      event.preventDefault();
      const boxes = [...byId("sides").querySelectorAll("input")];
      const serversWhere = (/** @type {boolean} */ isChecked) =>
        boxes.filter((box) => box.checked === isChecked).map((box) => box.value);
      this.#partition([serversWhere(true), serversWhere(false)]);
    });
  }

  /** The element to focus when a keyboard shortcut opens these controls. */
  get firstControl() {
    return byId("sides").querySelector("input");
  }

  /** @param {Moment} moment */
  draw({ state }) {
    const names = [...state.servers.keys()];
    if (String(names) === this.#names) return;
    this.#names = String(names);
    byId("sides").replaceChildren(
      ...names.map((name) => h("label", {}, h("input", { type: "checkbox", value: name }), name)),
    );
  }

  /**
   * Dragging a finger scrolls the page, so only a mouse or pen can draw a line.
   * @param {PointerEvent} event
   */
  #begin = (event) => {
    const isBackground = event.target instanceof Element && !event.target.closest(".server");
    if (isBackground && event.button === 0 && event.pointerType !== "touch") this.#from = pointAt(event);
  };

  /** @param {Point} from @param {Point} to */
  #drawLine(from, to) {
    this.#overlay.draw([svg("line", { x1: from.x, y1: from.y, x2: to.x, y2: to.y })]);
  }

  /** @param {PointerEvent} event */
  #end = (event) => {
    const [from, moment] = [this.#from, this.moment()];
    this.#clear();
    if (!from || !moment) return;
    const to = pointAt(event);
    if (Math.hypot(to.x - from.x, to.y - from.y) < MIN_LINE_LENGTH) return;
    this.#partition(sidesOfLine(serverPoints(moment), from, to));
  };

  #clear() {
    this.#from = null;
    this.#overlay.draw([]);
  }

  /** @param {string[][]} groups */
  #partition(groups) {
    if (groups.every((group) => group.length)) void this.act("Partition", { partition: groups });
    else setText(byId("done"), "A partition needs at least one server on each side.");
  }
}

/** Draws status icons with short labels around a server. */

import { setAttributes, setText, svg } from "../page/dom.js";

/**
 * Each icon's position, the side for its label, and its SVG path, keyed by status kind.
 * @type {Record<string, {x: number, y: number, side: 1 | -1, d: string}>}
 */
const ICONS = {
  disk: { x: -34, y: -24, side: -1, d: "M-6-4a6 2.5 0 0 1 12 0a6 2.5 0 0 1-12 0v8a6 2.5 0 0 0 12 0v-8" },
  clock: { x: 34, y: 24, side: 1, d: "M-6 0a6 6 0 1 1 12 0a6 6 0 1 1-12 0M0-3.5V0l2.5 1.5" },
  snapshot: { x: -34, y: 24, side: -1, d: "M-6 1v5h12V1M0-6V3M-3.5-0.5L0 3L3.5-0.5" },
  busy: { x: -44, y: 0, side: -1, d: "M-4.5-6h9L-4.5 6h9z" },
};

/** Return an icon without a label. @param {string} kind */
export const sign = (kind) =>
  svg("svg", { class: "badge", viewBox: "-8 -8 16 16", width: 16, height: 16 }, svg("path", { d: ICONS[kind].d }));

export class StatusIcons {
  group = svg("g");
  /** The icons created so far. @type {Map<string, {icon: SVGGElement, label: SVGTextElement}>} */
  #icons = new Map();

  /** @param {import("./server_status.js").Status[]} statuses */
  draw(statuses) {
    for (const { kind } of statuses) if (kind in ICONS && !this.#icons.has(kind)) this.#create(kind);
    for (const [kind, { icon, label }] of this.#icons) {
      const status = statuses.find((other) => other.kind === kind);
      setAttributes(icon, { display: status ? null : "none" });
      if (status) setText(label, status.text);
    }
  }

  /** @param {string} kind */
  #create(kind) {
    const { x, y, side, d } = ICONS[kind];
    const label = svg("text", { x: 9 * side, y: 4, class: side > 0 ? "after" : "before" });
    const icon = svg("g", { class: `badge ${kind}`, transform: `translate(${x} ${y})` }, svg("path", { d }), label);
    this.#icons.set(kind, { icon, label });
    this.group.append(icon);
  }
}

/** Draws link faults as lines in the diagram and describes them in text. */

import { activeFaults } from "../cluster/active_faults.js";
import { classNames, svg } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { RADIUS } from "./geometry.js";

/** @typedef {import("./geometry.js").Place} Place */
/**
 * A fault in one direction, or in both if `both` is set. `classes` lists its CSS classes, `text` is its short label in
 * the diagram, and `description` completes a sentence about the link.
 * @typedef {{src: string, dst: string, both: boolean, classes: string, text: string, description: string}} LinkFault
 */
/** @typedef {Pick<LinkFault, "classes" | "text" | "description">} Appearance */

const OFFSET = 6; // offset of a one-way fault's line, to the sender's right
const LABEL_POSITION = 0.36; // label position along the link, chosen to avoid the opposite direction's label
const GAP = 15; // half the width of the gap in a cut link
const ARROWHEAD = "M-4-5L5 0L-4 5z";
/** @type {Appearance} */
const CUT = { classes: "cut", text: "✕", description: "is cut" };

/**
 * Formatters for link settings, keyed by the setting's name in the trace.
 * @type {Record<string, (numbers: number[]) => Appearance>}
 */
const FORMATTERS = {
  delay: ([first, second]) => {
    const text = second ? `${duration(first)}…` : duration(first);
    return { classes: "slow", text, description: `delays messages by ${text}` };
  },
  loss: ([fraction]) => ({
    classes: "lossy",
    text: percent(fraction),
    description: `drops ${percent(fraction)} of messages`,
  }),
  duplicate: ([fraction]) => ({
    classes: "",
    text: `2 × ${percent(fraction)}`,
    description: `duplicates ${percent(fraction)} of messages`,
  }),
  bytes_per_s: ([rate]) => ({
    classes: "thin",
    text: bandwidth(rate),
    description: `is limited to ${bandwidth(rate)}`,
  }),
};

/** @param {number} fraction */
const percent = (fraction) => `${Number((100 * fraction).toPrecision(2))}%`;

/** Format a bandwidth in the units that scenarios use. @param {number} rate bytes per second */
const bandwidth = (rate) =>
  rate < 125_000 ? `${Math.round(rate / 125)} kbit/s` : `${Math.round(rate / 12_500) / 10} Mbit/s`;

/**
 * Return all link faults. A fault that's the same in both directions is listed only once.
 * @param {import("../cluster/cluster_state.js").State} state @param {number} time
 */
export function linkFaults({ cuts, faults }, time) {
  /** Keyed by source and destination. @type {Map<string, Appearance>} */
  const appearances = new Map();
  for (const { target, values } of activeFaults(faults, time)) {
    if (target[0] === "link") appearances.set(`${target[1]} ${target[2]}`, describeSettings(values[0]));
    if (target[0] === "clog")
      appearances.set(`${target[1]} ${target[2]}`, { classes: "cut", text: "❚❚", description: "holds all messages" });
  }
  for (const pair of cuts) appearances.set(pair, CUT);
  /** @type {LinkFault[]} */
  const result = [];
  for (const [pair, { classes, text, description }] of appearances) {
    const [src, dst] = pair.split(" ");
    const both = appearances.get(`${dst} ${src}`)?.description === description;
    if (!both || src < dst) result.push({ src, dst, both, classes, text, description });
  }
  return result;
}

/**
 * Describe a link's settings from the trace, such as `delay 0.3 s, loss 0.1`.
 * @param {string} changes @returns {Appearance}
 */
function describeSettings(changes) {
  const parts = changes.split(", ").flatMap((part) => {
    const [name, ...numbers] = part.split(" ");
    return Object.hasOwn(FORMATTERS, name) ? FORMATTERS[name](numbers.map(Number).filter((number) => number >= 0)) : [];
  });
  if (!parts.length) return { classes: "slow", text: "≈", description: "has custom settings" };
  const join = (/** @type {keyof Appearance} */ key, /** @type {string} */ separator) =>
    parts.map((setting) => setting[key]).join(separator);
  return { classes: join("classes", " "), text: join("text", ", "), description: join("description", " and ") };
}

/** Describe each fault in a sentence. @param {LinkFault[]} faults */
export const linkSentences = (faults) =>
  faults
    .map(
      ({ src, dst, both, description }) =>
        `The link ${both ? "between" : "from"} ${src} ${both ? "and" : "to"} ${dst} ${description}.`,
    )
    .join(" ");

/**
 * Return the lines for a fault, and its label, which is drawn on top of the messages.
 * @param {LinkFault} fault @param {Map<string, Place>} points
 */
export function linkLine({ src, dst, both, classes, text }, points) {
  const [from, to] = [points.get(src), points.get(dst)];
  if (!from || !to) return { lines: [], texts: [] };
  const [x, y] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(x, y) || 1;
  const offset = both ? 0 : OFFSET;
  /** @param {number} distance the distance from the source */
  const at = (distance) =>
    `${from.x + (x * distance - y * offset) / length} ${from.y + (y * distance + x * offset) / length}`;
  const middle = length * (both ? 0.5 : LABEL_POSITION);
  const [start, end] = [from, to].map(({ size }) => RADIUS * size);
  const gap = classes === "cut" ? `L${at(middle - GAP)}M${at(middle + GAP)}` : "";
  const d = `M${at(start)}${gap}L${at(length - end)}`;
  const angle = (Math.atan2(y, x) * 180) / Math.PI;
  const lines = [svg("path", { class: classNames("link", classes), d })];
  if (!both) {
    const transform = `translate(${at(length - end - 2 * OFFSET)}) rotate(${angle})`;
    lines.push(svg("path", { class: "head", d: ARROWHEAD, transform }));
  }
  return { lines, texts: [svg("text", { class: "flaw", transform: `translate(${at(middle)})`, y: 5 }, text)] };
}

/** Draws the areas behind the servers. Zones get an outline and a name, and partitions get a fill pattern. */

import { byZone, groups } from "../cluster/server_groups.js";
import { setText, svg } from "../page/dom.js";
import { CENTRE, LABEL } from "./geometry.js";

/** @typedef {import("./geometry.js").Place} Place */

const WIDE = 44; // distance from the center of a server or label to the edge of its area
const LINE = 2; // outline width
const NAME = 12; // height of a zone's name
const PATTERNS = ["M0 10L10 0", "M0 0L10 10", "M0 5H10", "M5 0V10", "M5 4V6"]; // partitions cycle through these
export const EDGE = WIDE - LABEL.height / 2 + NAME; // space outside the labels for areas and their names

export class ZoneAreas {
  layer = svg("g", { class: "grounds", "aria-hidden": "true" });
  #patterns = svg("defs", {}, ...PATTERNS.map(pattern));
  #drawn = "";
  /** @type {ReadonlySet<string> | undefined} */
  #cuts;

  /** @param {Element} text the element that describes the areas in text */
  constructor(text) {
    this.text = text;
  }

  /** @param {import("../run/player.js").Moment} moment @param {Map<string, Place>} points */
  draw({ state: { cuts }, run }, points) {
    const names = [...points.keys()];
    if (cuts === this.#cuts && String(names) === this.#drawn) return;
    this.#cuts = cuts;
    this.#drawn = String(names);
    const zones = byZone(names, run.zones);
    const apart = cuts.size ? groups(names, cuts) : [];
    const parted = apart.length > 1 ? apart : [];
    const stand = (/** @type {string[]} */ some) => neighbours(some, points);
    this.layer.replaceChildren(
      this.#patterns,
      ...[...zones].flatMap(([zone, some]) => area(zone, stand(some))),
      ...parted.map((some, number) => group(number, stand(some))),
    );
    const sentences = [...zones].map(([zone, some]) => `Zone ${zone}: ${some.join(", ")}.`);
    if (parted.length) sentences.push(`Partitioned: ${parted.map((some) => some.join(", ")).join(" | ")}.`);
    setText(this.text, sentences.join(" "));
  }
}

/**
 * Return the servers' positions, split into groups that are adjacent on the ring. An area that spanned the ring would
 * cover the messages.
 * @param {string[]} members @param {Map<string, Place>} points @returns {Place[][]}
 */
function neighbours(some, points) {
  const all = [...points];
  const first = all.findIndex(([name], at) => some.includes(name) && !some.includes((all.at(at - 1) ?? [""])[0]));
  /** @type {Place[][]} */
  const groups = [[]];
  for (const [name, place] of [...all.slice(Math.max(0, first)), ...all.slice(0, Math.max(0, first))]) {
    if (some.includes(name)) groups[groups.length - 1].push(place);
    else if (groups[groups.length - 1].length) groups.push([]);
  }
  return groups.filter((group) => group.length);
}

/** @param {string} zone @param {Place[][]} places */
function area(zone, places) {
  const outer = places.flat().map(({ x, y, label }) => ({ x: x + label.x, y: y + label.y }));
  const far = outer.reduce((one, other) => (Math.abs(other.y - CENTRE.y) > Math.abs(one.y - CENTRE.y) ? other : one));
  const up = Math.sign(far.y - CENTRE.y);
  return [
    svg("path", { class: "edge", d: ground(places), "stroke-width": 2 * WIDE }),
    svg("path", { class: "zone", d: ground(places), "stroke-width": 2 * (WIDE - LINE) }),
    svg("text", { class: "place", x: far.x, y: far.y + up * WIDE + 4 }, zone),
  ];
}

/** @param {number} number @param {Place[][]} places */
function group(number, places) {
  const paint = `url(#ground-${number % PATTERNS.length})`;
  const wide = 2 * (WIDE - 2 * LINE);
  return svg("path", { class: "group", d: ground(places), fill: paint, stroke: paint, "stroke-width": wide });
}

/** Return a path around servers and their labels. A thick stroke turns it into an area. @param {Place[][]} places */
const ground = (places) =>
  places
    .map((group) => {
      const labels = group.map(({ x, y, label }) => `${x + label.x} ${y + label.y}`).reverse();
      return `M${[...group.map(({ x, y }) => `${x} ${y}`), ...labels].join("L")}z`;
    })
    .join("");

/** @param {string} line @param {number} number */
function pattern(line, number) {
  const size = { width: 10, height: 10, patternUnits: "userSpaceOnUse" };
  return svg("pattern", { id: `ground-${number}`, ...size }, svg("path", { d: line }));
}

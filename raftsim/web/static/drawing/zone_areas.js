/** Draws the areas behind the servers. Zones get an outline and a name, and partitions get a fill pattern. */

import { byZone, groups } from "../cluster/server_groups.js";
import { setText, svg } from "../page/dom.js";
import { CENTER, LABEL } from "./geometry.js";

/** @typedef {import("./geometry.js").Place} Place */

const PADDING = 44; // distance from the center of a server or label to the edge of its area
const LINE = 2; // outline width
const NAME_HEIGHT = 12; // height of a zone's name
// Fill patterns, assigned to partitions in rotation.
const PATTERNS = ["M0 10L10 0", "M0 0L10 10", "M0 5H10", "M5 0V10", "M5 4V6"];
export const ZONE_MARGIN = PADDING - LABEL.height / 2 + NAME_HEIGHT; // space outside the labels for areas and their names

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
    const connected = cuts.size ? groups(names, cuts) : [];
    const partitions = connected.length > 1 ? connected : [];
    const positionsOf = (/** @type {string[]} */ members) => adjacentGroups(members, points);
    this.layer.replaceChildren(
      this.#patterns,
      ...[...zones].flatMap(([zone, members]) => area(zone, positionsOf(members))),
      ...partitions.map((members, number) => group(number, positionsOf(members))),
    );
    const sentences = [...zones].map(([zone, members]) => `Zone ${zone}: ${members.join(", ")}.`);
    if (partitions.length)
      sentences.push(`Partitioned: ${partitions.map((members) => members.join(", ")).join(" | ")}.`);
    setText(this.text, sentences.join(" "));
  }
}

/**
 * Return the servers' positions, split into groups that are adjacent on the ring. An area that spanned the ring would
 * cover the messages.
 * @param {string[]} members @param {Map<string, Place>} points @returns {Place[][]}
 */
function adjacentGroups(members, points) {
  const all = [...points];
  const first = all.findIndex(([name], at) => members.includes(name) && !members.includes((all.at(at - 1) ?? [""])[0]));
  /** @type {Place[][]} */
  const groups = [[]];
  for (const [name, place] of [...all.slice(Math.max(0, first)), ...all.slice(0, Math.max(0, first))]) {
    if (members.includes(name)) groups[groups.length - 1].push(place);
    else if (groups[groups.length - 1].length) groups.push([]);
  }
  return groups.filter((group) => group.length);
}

/** @param {string} zone @param {Place[][]} places */
function area(zone, places) {
  const outer = places.flat().map(({ x, y, label }) => ({ x: x + label.x, y: y + label.y }));
  const outermost = outer.reduce((a, b) => (Math.abs(b.y - CENTER.y) > Math.abs(a.y - CENTER.y) ? b : a));
  const direction = Math.sign(outermost.y - CENTER.y);
  return [
    svg("path", { class: "edge", d: outline(places), "stroke-width": 2 * PADDING }),
    svg("path", { class: "zone", d: outline(places), "stroke-width": 2 * (PADDING - LINE) }),
    svg("text", { class: "place", x: outermost.x, y: outermost.y + direction * PADDING + 4 }, zone),
  ];
}

/** @param {number} number @param {Place[][]} places */
function group(number, places) {
  const paint = `url(#ground-${number % PATTERNS.length})`;
  const strokeWidth = 2 * (PADDING - 2 * LINE);
  return svg("path", { class: "group", d: outline(places), fill: paint, stroke: paint, "stroke-width": strokeWidth });
}

/** Return a path around servers and their labels. A thick stroke turns it into an area. @param {Place[][]} places */
const outline = (places) =>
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

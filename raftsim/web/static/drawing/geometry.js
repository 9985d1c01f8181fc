/** Positions the servers and their labels in the diagram, and defines the shape for each role. */

import { hostNames } from "../cluster/cluster_state.js";
import { byZone } from "../cluster/server_groups.js";

/** @typedef {{x: number, y: number}} Point */
/**
 * A server's position in the diagram. `size` is the scale factor for its shape. `label` is the label's anchor point,
 * relative to the server. `side` is 1 if the text starts at the anchor, -1 if it ends there, and 0 if it's centered.
 * @typedef {Point & {size: number, label: Point & {side: -1 | 0 | 1}}} Place
 */

export const WIDTH = 510;
export const CENTER = { x: WIDTH / 2, y: 180 };
export const RADIUS = 31; // server radius
export const LABEL = { width: 96, height: 32 }; // size of the longest label
const RING = { x: 158, height: 224 };
// Server count above which the ring gets taller, the servers get smaller, and the labels move to the sides.
export const CROWDED_ABOVE = 7;
const CROWDED_RING = { x: 148, height: 300 };
const TIMER = 11; // distance from a server's edge to the outer edge of its election timer
const GAP = 4; // distance from the timer to the label
const MESSAGE_CLEARANCE = 19; // how far messages can extend from the line between two servers
const STEEP = 0.75; // sine of the angle above which a crowded ring's labels go above or below the server

/** @type {Record<string, string>} */
export const SHAPES = {
  follower: circle(RADIUS),
  "pre-candidate": polygon(RADIUS * 1.1, 6, 0),
  candidate: polygon(RADIUS * 1.25, 4, 0),
  program: "M-24-14q0-6 6-6h36q6 0 6 6v28q0 6-6 6h-36q-6 0-6-6z",
  leader: "M-28-22q0-6 6-6h44q6 0 6 6v44q0 6-6 6h-44q-6 0-6-6z",
};

/**
 * Return each server's position, keyed by name. Servers in the same zone are placed next to each other.
 * @param {import("../run/player.js").Moment} moment @returns {Map<string, Place>}
 */
export function serverPoints({ state, run: { zones } }) {
  const names = hostNames(state);
  const zoned = [...byZone(names, zones).values()].flat();
  const order = [...zoned, ...names.filter((name) => !zones.has(name))];
  return new Map(order.map((name, index) => [name, onRing(index, order.length)]));
}

/** @param {number} place @param {number} count @returns {Place} */
function onRing(place, count) {
  const ring = count > CROWDED_ABOVE ? CROWDED_RING : RING;
  // With an odd count, two servers sit side by side at the bottom.
  const lowest = count % 2 ? Math.cos(Math.PI / count) : 1;
  const radius = count > 1 ? ring.height / (1 + lowest) : 0;
  const at = (/** @type {number} */ number) => {
    const angle = (2 * Math.PI * number) / count - Math.PI / 2;
    return { x: CENTER.x + Math.cos(angle) * ring.x, y: CENTER.y + Math.sin(angle) * radius };
  };
  const size = Math.min(1, 10.5 / count);
  const point = at(place);
  return {
    ...point,
    size,
    label: count > CROWDED_ABOVE ? crowdedLabel(point, size) : outerLabel(point, [at(place - 1), at(place + 1)]),
  };
}

/**
 * Position a label above or below its server.
 *
 * All of a server's messages travel between the lines to its two neighbors, so the label is shifted sideways until it
 * clears one of those lines.
 * @param {Point} point @param {Point[]} neighbors
 */
function outerLabel({ x, y }, neighbors) {
  const down = (y < CENTER.y - 1 ? -1 : 1) * (RADIUS + TIMER + GAP + LABEL.height / 2);
  const isFree = neighbors.every((other) => (other.y - y) * down <= 0);
  const shifts = neighbors.map((other) => {
    if (isFree) return 0;
    const length = Math.hypot(other.x - x, other.y - y) || 1;
    const inward = Math.sign((other.y - y) * (CENTER.x - x) - (other.x - x) * (CENTER.y - y));
    const normal = { x: (-inward * (other.y - y)) / length, y: (inward * (other.x - x)) / length };
    const reach = (Math.abs(normal.x) * LABEL.width + Math.abs(normal.y) * LABEL.height) / 2;
    const overlap = MESSAGE_CLEARANCE + reach - down * normal.y;
    return overlap > 0 ? overlap / normal.x : 0;
  });
  const shift = shifts.reduce((a, b) => (Math.abs(b) < Math.abs(a) ? b : a));
  return { x: shift, y: down, side: /** @type {const} */ (0) };
}

/** Position a label in a crowded ring, facing away from the center. @param {Point} point @param {number} size */
function crowdedLabel({ x, y }, size) {
  const distance = RADIUS * size + TIMER + GAP;
  const steep = (2 * (y - CENTER.y)) / CROWDED_RING.height;
  if (Math.abs(steep) > STEEP) {
    return { x: 0, y: Math.sign(steep) * (distance + LABEL.height / 2), side: /** @type {const} */ (0) };
  }
  return {
    x: Math.sign(x - CENTER.x) * distance,
    y: 0,
    side: x > CENTER.x ? /** @type {const} */ (1) : /** @type {const} */ (-1),
  };
}

/** @param {number} radius */
function circle(radius) {
  return `M${-radius} 0a${radius} ${radius} 0 1 0 ${2 * radius} 0a${radius} ${radius} 0 1 0 ${-2 * radius} 0z`;
}

/** @param {number} radius @param {number} corners @param {number} turn */
function polygon(radius, corners, turn) {
  const points = Array.from({ length: corners }, (_, corner) => (2 * Math.PI * corner) / corners + turn);
  return `M${points.map((angle) => `${Math.cos(angle) * radius} ${Math.sin(angle) * radius}`).join("L")}z`;
}

/**
 * Split the servers by which side of the infinite line through `from` and `to` they're on.
 * @param {Map<string, Point>} points @param {Point} from @param {Point} to @returns {[string[], string[]]}
 */
export function sidesOfLine(points, from, to) {
  const isLeft = (/** @type {Point} */ { x, y }) => (to.x - from.x) * (y - from.y) - (to.y - from.y) * (x - from.x) < 0;
  const names = [...points.keys()];
  return [
    names.filter((name) => isLeft(points.get(name) ?? from)),
    names.filter((name) => !isLeft(points.get(name) ?? from)),
  ];
}

/** Slides each message's label along its path, to the nearest point where nothing covers it. */

import { LABEL, RADIUS } from "./geometry.js";

/** @typedef {import("./geometry.js").Point} Point */
/** A horizontal line of length `2 * half` with a margin of `radius`, such as a pill or a circle. */
/** @typedef {Point & {half: number, radius: number}} Pill */

const STEPS = 40; // how many points to try on each side of a message's position
const LANES = [0, 1, -1, 2, -2, 3, -3]; // sideways shifts, in label heights, for when a path is full
const SERVER_MARGIN = 9; // clears the election timer, and the corners of a leader or candidate
const NAME_HALF = 16; // half the straight section of a server's name and role

/** Return how far two shapes extend into each other. @param {Pill} a @param {Pill} b */
const overlap = (a, b) =>
  Math.max(0, a.radius + b.radius - Math.hypot(Math.max(0, Math.abs(a.x - b.x) - a.half - b.half), a.y - b.y));

export class LabelPlacer {
  /** @type {Pill[]} */
  #obstacles;

  /** @param {import("./geometry.js").Place[]} servers @param {boolean} avoidsLabels whether labels avoid each other */
  constructor(servers, avoidsLabels) {
    this.avoidsLabels = avoidsLabels;
    this.#obstacles = servers.flatMap(({ x, y, size = 1, label }) => [
      { x, y, half: 0, radius: RADIUS * size + SERVER_MARGIN },
      { x: x + label.x + label.side * 2 * NAME_HALF, y: y + label.y, half: NAME_HALF, radius: LABEL.height / 2 },
    ]);
  }

  /**
   * Return the free point that's closest to `fraction`, or the least covered point if none is free.
   * @param {(fraction: number, aside?: number) => Point} along the message's path, from 0 to 1
   * @param {number} fraction @param {number} half @param {number} radius
   */
  place(along, fraction, half, radius) {
    let best = { pill: { ...along(fraction), half, radius }, covered: Infinity };
    for (const lane of this.avoidsLabels ? LANES : [0]) {
      for (let step = 0; step <= STEPS && best.covered > 0; step++) {
        for (const candidate of [fraction + step / STEPS, fraction - step / STEPS]) {
          const pill = { ...along(Math.max(0, Math.min(1, candidate)), 2 * radius * lane), half, radius };
          const covered = this.#obstacles.reduce((total, obstacle) => total + overlap(pill, obstacle), 0);
          if (covered < best.covered) best = { pill, covered };
        }
      }
    }
    if (this.avoidsLabels) this.#obstacles.push(best.pill);
    return best.pill;
  }
}

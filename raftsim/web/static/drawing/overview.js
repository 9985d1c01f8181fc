/** Draws the whole run as a single strip that shows leaders, commit counts, faults, and invariant violations. */

import { clean, colours } from "./canvas.js";

/** @typedef {import("../run/player.js").Moment} Moment */

/** @type {Record<string, readonly [colour: string, alpha: number]>} */
const ROLES = { leader: ["leader", 0.9], candidate: ["candidate", 0.9], down: ["fault", 0.25] };
const MARKS = /** @type {const} */ ([
  ["fault", 2],
  ["violation", 5],
]);
const FOOT = 10; // height reserved for markers
const HILLS = 12; // height of the commit chart, which sits above the markers
const STRETCH = 4; // commits are counted in buckets this many pixels wide

export class Overview {
  /** @param {HTMLCanvasElement} canvas */
  constructor(canvas) {
    this.canvas = canvas;
  }

  /**
   * @param {Moment} moment @param {[number, number]} visibleRange the range that the timeline shows
   * @param {import("./timeline.js").Bookmark[]} bookmarks
   */
  draw({ run, axis, place }, [from, to], notes) {
    const canvas = clean(this.canvas);
    if (!canvas) return;
    const { context, width, height } = canvas;
    const x = (/** @type {number} */ at) =>
      ((Math.max(axis.begin, Math.min(at, axis.end)) - axis.begin) / (axis.end - axis.begin || 1)) * width;
    context.fillStyle = colours().lane;
    context.fillRect(0, 4, width, height - FOOT - 4);
    const high = (height - FOOT - HILLS - 6) / run.history.spans.size;
    let y = 6;
    for (const spans of run.history.spans.values()) {
      for (const [index, { seq, role }] of spans.entries()) {
        if (!Object.hasOwn(ROLES, role)) continue;
        const [colour, alpha] = ROLES[role];
        const [start, end] = [x(axis.of(seq)), x(index + 1 < spans.length ? axis.of(spans[index + 1].seq) : axis.end)];
        context.fillStyle = colours()[colour];
        context.globalAlpha = alpha;
        context.fillRect(start, y, Math.max(1.5, end - start), Math.max(1, high - 1));
      }
      y += high;
    }
    context.globalAlpha = 1;
    context.fillStyle = colours().committed;
    const stretch = (/** @type {number} */ seq) => Math.floor(x(axis.of(seq)) / STRETCH);
    context.fill(hills(run.history.effects.counts(stretch, Math.ceil(width / STRETCH) + 1), height - FOOT));
    for (const [what, size] of MARKS) {
      context.fillStyle = colours()[what];
      for (const seq of run.markers.by[what]) context.fillRect(x(axis.of(seq)) - size / 2, height - 8, size, 6);
    }
    context.fillStyle = colours().ink;
    for (const { time } of notes) context.fillText("⚑", x(axis.at(time)) - 2, height - 1);
    context.strokeStyle = colours().quiet;
    context.strokeRect(x(from) + 0.5, 3.5, Math.max(4, x(to) - x(from) - 1), height - FOOT - 3);
    context.fillStyle = colours().accent;
    context.fillRect(x(place) - 1, 0, 2, height);
  }
}

/** Return the outline of a bar chart. @param {readonly number[]} counts @param {number} baseline */
function hills(counts, ground) {
  const most = Math.max(1, ...counts);
  const area = new Path2D(`M0 ${ground}`);
  for (const [place, count] of counts.entries()) {
    const y = ground - Math.sqrt(count / most) * (HILLS - 1); // keeps small counts visible next to a burst
    area.lineTo(place * STRETCH, y);
    area.lineTo((place + 1) * STRETCH, y);
  }
  area.lineTo(counts.length * STRETCH, ground);
  return area;
}

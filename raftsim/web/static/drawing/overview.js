/** Draws the whole run as a single strip that shows leaders, commit counts, faults, and invariant violations. */

import { clearCanvas, colors } from "./canvas.js";

/** @typedef {import("../run/player.js").Moment} Moment */

/** @type {Record<string, readonly [color: string, alpha: number]>} */
const ROLES = { leader: ["leader", 0.9], candidate: ["candidate", 0.9], down: ["fault", 0.25] };
const MARKS = /** @type {const} */ ([
  ["fault", 2],
  ["violation", 5],
]);
const FOOTER_HEIGHT = 10; // height reserved for markers
const CHART_HEIGHT = 12; // height of the commit chart, which sits above the markers
const BUCKET_WIDTH = 4; // width of a commit bucket, in pixels

export class Overview {
  /** @param {HTMLCanvasElement} canvas */
  constructor(canvas) {
    this.canvas = canvas;
  }

  /**
   * @param {Moment} moment @param {[number, number]} visibleRange the range that the timeline shows
   * @param {import("./timeline.js").Bookmark[]} bookmarks
   */
  draw({ run, axis, place }, [from, to], bookmarks) {
    const canvas = clearCanvas(this.canvas);
    if (!canvas) return;
    const { context, width, height } = canvas;
    const x = (/** @type {number} */ at) =>
      ((Math.max(axis.begin, Math.min(at, axis.end)) - axis.begin) / (axis.end - axis.begin || 1)) * width;
    context.fillStyle = colors().lane;
    context.fillRect(0, 4, width, height - FOOTER_HEIGHT - 4);
    const laneHeight = (height - FOOTER_HEIGHT - CHART_HEIGHT - 6) / run.history.spans.size;
    let y = 6;
    for (const spans of run.history.spans.values()) {
      for (const [index, { seq, role }] of spans.entries()) {
        if (!Object.hasOwn(ROLES, role)) continue;
        const [color, alpha] = ROLES[role];
        const [start, end] = [x(axis.of(seq)), x(index + 1 < spans.length ? axis.of(spans[index + 1].seq) : axis.end)];
        context.fillStyle = colors()[color];
        context.globalAlpha = alpha;
        context.fillRect(start, y, Math.max(1.5, end - start), Math.max(1, laneHeight - 1));
      }
      y += laneHeight;
    }
    context.globalAlpha = 1;
    context.fillStyle = colors().committed;
    const bucketOf = (/** @type {number} */ seq) => Math.floor(x(axis.of(seq)) / BUCKET_WIDTH);
    context.fill(
      barChart(run.history.effects.counts(bucketOf, Math.ceil(width / BUCKET_WIDTH) + 1), height - FOOTER_HEIGHT),
    );
    for (const [kind, size] of MARKS) {
      context.fillStyle = colors()[kind];
      for (const seq of run.markers.by[kind]) context.fillRect(x(axis.of(seq)) - size / 2, height - 8, size, 6);
    }
    context.fillStyle = colors().ink;
    for (const { time } of bookmarks) context.fillText("⚑", x(axis.at(time)) - 2, height - 1);
    context.strokeStyle = colors().quiet;
    context.strokeRect(x(from) + 0.5, 3.5, Math.max(4, x(to) - x(from) - 1), height - FOOTER_HEIGHT - 3);
    context.fillStyle = colors().accent;
    context.fillRect(x(place) - 1, 0, 2, height);
  }
}

/** Return the outline of a bar chart. @param {readonly number[]} counts @param {number} baseline */
function barChart(counts, baseline) {
  const highest = Math.max(1, ...counts);
  const area = new Path2D(`M0 ${baseline}`);
  for (const [index, count] of counts.entries()) {
    const y = baseline - Math.sqrt(count / highest) * (CHART_HEIGHT - 1); // keeps small counts visible next to a burst
    area.lineTo(index * BUCKET_WIDTH, y);
    area.lineTo((index + 1) * BUCKET_WIDTH, y);
  }
  area.lineTo(counts.length * BUCKET_WIDTH, baseline);
  return area;
}

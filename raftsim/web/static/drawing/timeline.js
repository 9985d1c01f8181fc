/** Draws the timeline, with one lane per server, time running left to right, and messages as diagonal lines. */

import { hostNames } from "../cluster/cluster_state.js";
import { duration } from "../page/number_format.js";
import { shortNames } from "../page/short_text.js";
import { clearCanvas, colors, fitText } from "./canvas.js";
import { TimelineMessages } from "./timeline_messages.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/**
 * A bookmarked point in the run. `seq` distinguishes between events with the same timestamp.
 * @typedef {{time: number, seq: number, word: string}} Bookmark
 */
/** @typedef {{context: CanvasRenderingContext2D, width: number, height: number}} Canvas */

const NAME_FONT = "600 12px system-ui, sans-serif";
const NAME_GAP = 12; // space between the server names and the lanes
const MAX_NAME_LENGTH = 12;
const TALL_LANE = 40; // minimum lane height that leaves space for a term label above the bar
const TIME_SPACING = 110; // distance between time labels
const FOOTER_HEIGHT = 20; // space for time labels
const AHEAD = 0.35; // fraction of the width that shows upcoming events
const CLICK_RADIUS = 12; // how close a click must be to an event, in pixels

export class Timeline {
  beats = false;
  /** The visible width, in axis units. */
  width = 40;
  #from = 0;
  /** The width of the server names, as of the last redraw. */
  #left = 0;
  /** Pixels per axis unit, as of the last redraw. */
  #scale = 1;
  /**
   * The drag in progress. Dragging pans the timeline, unless `marks` is set, in which case it selects the interval from
   * `x` to `now`.
   * @type {{x: number, now: number, from: number, moved: boolean, marks: boolean} | null}
   */
  #drag = null;
  #seq = -1;
  /** The inputs to the last redraw, for detecting changes. @type {unknown[]} */
  #drawn = [];
  #messages = new TimelineMessages();
  /** @type {Moment | null} */
  #moment = null;

  /**
   * @param {HTMLCanvasElement} canvas @param {(seq: number) => void} go
   * @param {(from_s: number, to_s: number) => void} measure called when the user shift-drags to select an interval
   * @param {() => void} changed @param {AbortSignal} signal removes the listeners
   */
  constructor(canvas, go, measure, changed, signal) {
    this.canvas = canvas;
    const on = (/** @type {string} */ event, /** @type {(event: any) => void} */ listener) =>
      canvas.addEventListener(event, listener, { signal });
    on("pointerdown", ({ offsetX: x, pointerId, shiftKey: marks }) => {
      this.#drag = { x, now: x, from: this.#from, moved: false, marks };
      canvas.setPointerCapture(pointerId);
    });
    on("pointermove", ({ offsetX }) => {
      if (!this.#drag || Math.abs(offsetX - this.#drag.x) < 4) return;
      this.#drag.moved = true;
      this.#drag.now = offsetX;
      if (!this.#drag.marks) this.#from = this.#drag.from - (offsetX - this.#drag.x) / this.#scale;
      changed();
    });
    on("pointerup", ({ offsetX, offsetY }) => {
      const drag = this.#drag;
      this.#drag = null;
      const seq = drag && !drag.moved ? this.#nearest(offsetX, offsetY) : 0;
      if (drag?.moved && drag.marks) measure(this.#time(drag.x), this.#time(offsetX));
      else if (seq) go(seq);
    });
    canvas.addEventListener(
      "wheel",
      (event) => {
        const scrolls = !event.ctrlKey && !event.shiftKey && Math.abs(event.deltaX) < Math.abs(event.deltaY);
        if (scrolls) return; // let the page scroll
        event.preventDefault();
        if (event.ctrlKey)
          this.zoom(Math.exp(event.deltaY / 200), (event.offsetX - this.#left) / (canvas.clientWidth - this.#left));
        else this.#from += (event.deltaX || event.deltaY) / this.#scale;
        changed();
      },
      { passive: false, signal },
    );
  }

  /** The visible range of the axis. @returns {[number, number]} */
  get sight() {
    return [this.#from, this.#from + this.width];
  }

  /**
   * Scale the visible width by `factor`. The point at `anchor`, a fraction of the width, stays fixed.
   * @param {number} factor @param {number} [anchor]
   */
  zoom(factor, anchor = 1 - AHEAD) {
    const width = Math.max(4, Math.min(100_000, this.width * factor));
    this.#from += (this.width - width) * anchor;
    this.width = width;
  }

  /**
   * @param {Moment} moment @param {[number, number] | null} selection the selected interval, in seconds
   * @param {Bookmark[]} bookmarks
   */
  draw(moment, selection, bookmarks) {
    const { axis, place, seq } = moment;
    const scrollLimit = this.#from + this.width * (1 - AHEAD / 2);
    const hasMoved = this.#moment?.axis !== axis || seq !== this.#seq;
    if (hasMoved && !this.#drag && (place > scrollLimit || place < this.#from + this.width * 0.08)) {
      this.#from =
        place - this.width * (place > scrollLimit && place - scrollLimit < this.width / 4 ? 1 - AHEAD / 2 : 1 - AHEAD);
    }
    const filled = moment.run.live ? 0.3 : 1; // a recorded run needs no space for new events
    this.#from = Math.max(axis.begin - 1, Math.min(this.#from, axis.end + 2 - this.width * filled));
    this.#seq = seq;
    this.#moment = moment;
    const band = this.#drag?.marks ? [this.#time(this.#drag.x), this.#time(this.#drag.now)] : selection;
    if (!this.#isOutdated(band, bookmarks)) return;
    const canvas = clearCanvas(this.canvas);
    if (!canvas) return;
    const { context } = canvas;
    const names = hostNames(moment.state);
    this.#drawNames(canvas, names);
    context.save();
    context.beginPath();
    context.rect(this.#left, 0, canvas.width, canvas.height);
    context.clip();
    if (band) this.#drawInterval(canvas, band);
    const terms = names.flatMap((name, lane) => this.#drawLane(canvas, name, lane, names.length));
    const [width, height] = [canvas.width - this.#left, canvas.height - FOOTER_HEIGHT];
    this.#messages.draw(
      context,
      this.#left,
      moment,
      { from: this.#from, scale: this.#scale, width, height },
      this.beats,
    );
    for (const label of terms) drawTerm(context, label);
    this.#drawTimes(canvas);
    for (const bookmark of bookmarks) this.#drawBookmark(canvas, bookmark);
    context.fillStyle = colors().accent;
    context.fillRect(this.#x(place) - 1, 0, 2, canvas.height - FOOTER_HEIGHT + 4);
    context.restore();
  }

  /** Draw the server names, and give the rest of the width to the lanes. @param {Canvas} canvas @param {string[]} names */
  #drawNames(canvas, names) {
    const { context } = canvas;
    const labels = [...shortNames(names, MAX_NAME_LENGTH).values()];
    context.font = NAME_FONT;
    this.#left = Math.ceil(Math.max(0, ...labels.map((label) => context.measureText(label).width))) + NAME_GAP;
    this.#scale = (canvas.width - this.#left) / this.width;
    for (const [lane, label] of labels.entries()) {
      context.fillStyle = names[lane] === this.#moment?.chosen ? colors().accent : colors().ink;
      context.fillText(label, 1, this.#y(canvas, lane, names.length) + 4);
    }
  }

  /** @param {Canvas} canvas @param {Bookmark} bookmark */
  #drawBookmark({ context, width, height }, { time, word }) {
    const x = this.#x(/** @type {Moment} */ (this.#moment).axis.at(time));
    if (x < this.#left || x > width) return;
    context.fillStyle = colors().ink;
    context.fillRect(x, 0, 1, height - FOOTER_HEIGHT);
    const text = fitText(context, `⚑ ${word}`, width - this.#left);
    context.fillText(text, Math.max(this.#left, Math.min(x - 2, width - context.measureText(text).width)), 10);
  }

  /**
   * Return whether anything has moved by at least a pixel since the last redraw. In slow motion, most frames are
   * identical.
   * @param {number[] | null} band @param {Bookmark[]} bookmarks
   */
  #isOutdated(band, bookmarks) {
    const { run, axis, place, state, chosen } = /** @type {Moment} */ (this.#moment);
    const { clientWidth: width, clientHeight: height } = this.canvas;
    this.#scale = (width - this.#left) / this.width;
    const pixels = [this.#from, place].map((at) => Math.round(at * this.#scale * devicePixelRatio));
    const marks = [String(band), bookmarks.map(({ time, word }) => `${time} ${word}`).join("\n")];
    const settings = [run.first, run.count, axis, this.width, this.beats, chosen, hostNames(state).length, colors()];
    const inputs = [...pixels, width, height, devicePixelRatio, ...marks, ...settings];
    if (inputs.every((value, index) => value === this.#drawn[index])) return false;
    this.#drawn = inputs;
    return true;
  }

  /** @param {number} place */
  #x(place) {
    return this.#left + (place - this.#from) * this.#scale;
  }

  /** Return the time at an x coordinate. @param {number} x */
  #time(x) {
    const { axis } = /** @type {Moment} */ (this.#moment);
    return axis.time(Math.max(axis.begin, Math.min(this.#from + (x - this.#left) / this.#scale, axis.end)));
  }

  /** @param {Canvas} canvas @param {number[]} selection the selected interval, in seconds */
  #drawInterval({ context, height }, selection) {
    const { axis } = /** @type {Moment} */ (this.#moment);
    const [from, to] = selection.map((time) => this.#x(axis.at(time)));
    context.fillStyle = colors().accent;
    context.globalAlpha = 0.12;
    context.fillRect(from, 0, to - from, height - FOOTER_HEIGHT);
    context.globalAlpha = 1;
  }

  /** @param {Canvas} canvas @param {number} lane @param {number} count */
  #y({ height }, lane, count) {
    return ((height - FOOTER_HEIGHT) * (lane + 0.5)) / count;
  }

  /**
   * Draw a server's roles as bars. Returns a label for the start of each term, to draw on top of the messages.
   * @param {Canvas} canvas @param {string} name @param {number} lane @param {number} count
   */
  #drawLane(canvas, name, lane, count) {
    const { run, axis } = /** @type {Moment} */ (this.#moment);
    const { context, width } = canvas;
    const [y, spans] = [this.#y(canvas, lane, count), run.history.spans.get(name) ?? []];
    const first = Math.max(
      0,
      spans.findLastIndex((span) => this.#x(axis.of(span.seq)) < this.#left),
    );
    const isTall = (canvas.height - FOOTER_HEIGHT) / count >= TALL_LANE;
    const labels = [];
    for (let index = first; index < spans.length; index++) {
      const { seq, role, term } = spans[index];
      const from = Math.max(this.#left, this.#x(axis.of(seq)));
      const to = index + 1 < spans.length ? this.#x(axis.of(spans[index + 1].seq)) : this.#x(axis.end);
      if (from > width) break;
      const style = BARS[role] ?? BARS.follower;
      context.fillStyle = colors()[style.color];
      context.globalAlpha = style.alpha;
      context.fillRect(from, y - style.high / 2, Math.max(1, to - from), style.high);
      context.globalAlpha = 1;
      if (index > first && term === spans[index - 1].term) continue;
      const nextTerm = spans.find((span, later) => later > index && span.term !== term);
      const space = Math.min(width, this.#x(nextTerm ? axis.of(nextTerm.seq) : axis.end)) - from;
      labels.push({ term, x: from, y: isTall ? y - 13 : y, space });
    }
    return labels;
  }

  /** Draw the time labels below the lanes. @param {Canvas} canvas */
  #drawTimes({ context, width, height }) {
    const { axis } = /** @type {Moment} */ (this.#moment);
    context.fillStyle = colors().quiet;
    context.font = "11px system-ui, sans-serif";
    for (let x = this.#left + 50; x < width; x += TIME_SPACING) {
      const place = this.#from + (x - this.#left) / this.#scale;
      if (place < axis.begin || place > axis.end) continue;
      const text = axis.time(place) ? duration(axis.time(place)) : "0";
      if (x + 4 + context.measureText(text).width > width) break;
      context.fillRect(x, height - FOOTER_HEIGHT + 2, 1, 4);
      context.fillText(text, x + 4, height - 5);
    }
  }

  /**
   * Return the event closest to the pointer in its lane. If none is close enough, return the last event before the
   * pointer.
   * @param {number} x @param {number} y
   */
  #nearest(x, y) {
    if (!this.#moment) return 0;
    const { run, axis, state } = this.#moment;
    const names = hostNames(state);
    const name = names[Math.floor((y / (this.canvas.clientHeight - FOOTER_HEIGHT)) * names.length)];
    const radius = CLICK_RADIUS / this.#scale;
    const place = this.#from + (x - this.#left) / this.#scale;
    let [best, distance] = [0, radius];
    for (let seq = axis.seqAt(place - radius); seq <= run.count && axis.of(seq) < place + radius; seq++) {
      const offset = Math.abs(axis.of(seq) - place);
      if (seq && run.node(seq) === name && offset < distance) [best, distance] = [seq, offset];
    }
    return best || axis.seqAt(place);
  }
}

/**
 * Label the start of a term with the longest text that fits in `space`.
 * @param {CanvasRenderingContext2D} context @param {{term: number, x: number, y: number, space: number}} label
 */
function drawTerm(context, { term, x, y, space }) {
  context.font = "10px system-ui, sans-serif";
  const text = [`term ${term}`, String(term)].find((text) => context.measureText(text).width + 8 < space);
  if (!text) return;
  context.fillStyle = colors().card;
  context.fillRect(x + 2, y - 6, context.measureText(text).width + 4, 12);
  context.fillStyle = colors().quiet;
  context.fillText(text, x + 4, y + 3.5);
}

/** @type {Record<string, {color: string, alpha: number, high: number}>} */
const BARS = {
  leader: { color: "leader", alpha: 0.95, high: 10 },
  candidate: { color: "candidate", alpha: 0.95, high: 8 },
  "pre-candidate": { color: "candidate", alpha: 0.5, high: 6 },
  follower: { color: "follower", alpha: 0.5, high: 3 },
  frozen: { color: "fault", alpha: 0.5, high: 6 },
  down: { color: "fault", alpha: 0, high: 0 },
};

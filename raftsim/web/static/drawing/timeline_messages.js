/**
 * Draws the messages and requests on the timeline.
 *
 * There can be thousands of them, so they're rendered once to an offscreen canvas twice as wide as the visible area.
 * Playback then just scrolls that image.
 */

import { hostNames } from "../cluster/cluster_state.js";
import { HEARTBEAT } from "../trace/messages.js";
import { colors } from "./canvas.js";
import { drawOnLane, requestFault } from "./request_faults.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/**
 * The visible part of the axis, which starts at `from` and has `scale` pixels per unit.
 * @typedef {{from: number, scale: number, width: number, height: number}} Viewport
 */
/** @typedef {{x: number, end: number, node: string, outcome: string}} Bar */

const MAX_EVENTS = 3000; // number of visible events above which only election and snapshot messages are drawn
const LOOKBACK = 4; // how far before the visible range to look for messages that extend into it, in axis units
const WIDTH_FACTOR = 2; // the offscreen image's width, as a multiple of the visible width
const BAR_OFFSET = 9; // distance from a lane to its request bars, in pixels
const BAR_HEIGHT = 3; // height of a request bar
const DOT_RADIUS = 2.5; // radius of the dot that marks when a request took effect

export class TimelineMessages {
  #picture = document.createElement("canvas");
  /** The axis position where the image starts. */
  #from = 0;
  /** The inputs to the last render, for detecting changes. @type {unknown[]} */
  #drawn = [];

  /**
   * @param {CanvasRenderingContext2D} context @param {number} left the x coordinate where `viewport` starts
   * @param {Moment} moment @param {Viewport} viewport @param {boolean} showHeartbeats
   */
  draw(context, left, moment, viewport, showHeartbeats) {
    const { run, axis, state } = moment;
    const { from, scale, width, height } = viewport;
    const pixelRatio = devicePixelRatio;
    const imageWidth = WIDTH_FACTOR * width;
    if (from < this.#from || (from - this.#from) * scale > imageWidth - width) this.#from = from;
    // In that case, new events fall outside the image.
    const isFilled = axis.end > this.#from + imageWidth / scale + LOOKBACK;
    const names = hostNames(state);
    const inputs = [
      this.#from,
      scale,
      width,
      height,
      pixelRatio,
      showHeartbeats,
      axis,
      colors(),
      String(names),
      isFilled || run.count,
    ];
    if (inputs.some((value, index) => value !== this.#drawn[index])) {
      this.#drawn = inputs;
      Object.assign(this.#picture, {
        width: Math.ceil(imageWidth * pixelRatio),
        height: Math.ceil(height * pixelRatio),
      });
      const imageContext = /** @type {CanvasRenderingContext2D} */ (this.#picture.getContext("2d"));
      imageContext.scale(pixelRatio, pixelRatio);
      const picture = new Picture(imageContext, moment, names, { from: this.#from, scale, width: imageWidth, height });
      picture.drawRequests();
      picture.drawMarkers();
      picture.drawMessages(showHeartbeats);
      picture.drawEffects();
      picture.drawRequestFaults();
    }
    const x = left - Math.round((from - this.#from) * scale * pixelRatio) / pixelRatio;
    context.drawImage(this.#picture, x, 0, this.#picture.width / pixelRatio, this.#picture.height / pixelRatio);
  }
}

/** Renders one offscreen image. */
class Picture {
  #first;
  #last;
  /** The vertical center of each server's lane. @type {Map<string, number>} */
  #lanes;

  /** @param {CanvasRenderingContext2D} context @param {Moment} moment @param {string[]} names @param {Viewport} sight */
  constructor(context, { run, axis }, names, sight) {
    this.context = context;
    this.run = run;
    this.axis = axis;
    this.sight = sight;
    this.#first = axis.seqAt(sight.from);
    this.#last = axis.seqAt(sight.from + sight.width / sight.scale);
    this.#lanes = new Map(names.map((name, lane) => [name, (sight.height * (lane + 0.5)) / names.length]));
  }

  get #isCrowded() {
    return this.#last - this.#first > WIDTH_FACTOR * MAX_EVENTS;
  }

  /** @param {number} seq */
  #x(seq) {
    return (this.axis.of(seq) - this.sight.from) * this.sight.scale;
  }

  /** Draw requests as bars. Overlapping requests with the same outcome are merged into one bar. */
  drawRequests() {
    const { run } = this;
    /** Keyed by server and outcome. @type {Map<string, Bar>} */
    const bars = new Map();
    for (const { node, from, to, outcome } of run.history.calls) {
      if (from > this.#last) break;
      if (to && to < this.#first) continue;
      const [x, end] = [this.#x(from), this.#x(to || run.count)];
      const key = `${node} ${outcome}`;
      const bar = bars.get(key);
      if (bar && x < bar.end) bar.end = Math.max(bar.end, end);
      else {
        if (bar) this.#drawBar(bar);
        bars.set(key, { x, end, node, outcome });
      }
    }
    for (const bar of bars.values()) this.#drawBar(bar);
  }

  /** @param {Bar} bar */
  #drawBar({ x, end, node, outcome }) {
    const { context } = this;
    context.fillStyle = colors()[outcome === "ok" ? "committed" : outcome === "refused" ? "candidate" : "fault"];
    context.globalAlpha = 0.7;
    context.fillRect(x, (this.#lanes.get(node) ?? 0) + BAR_OFFSET, Math.max(2, end - x), BAR_HEIGHT);
  }

  /** Draw a marker wherever a write became durable or a server's commit index advanced. */
  drawMarkers() {
    const { context, run } = this;
    if (this.#isCrowded) return;
    for (let seq = Math.max(run.first, this.#first) + 1; seq <= this.#last; seq++) {
      const kind = run.kind(seq);
      if (kind !== "commit" && kind !== "synced") continue;
      const [x, y] = [this.#x(seq), this.#lanes.get(run.node(seq)) ?? 0];
      context.fillStyle = colors()[kind === "commit" ? "committed" : "quiet"];
      if (kind === "commit") context.fillRect(x - 1, y - 5, 2, 10);
      else context.fill(new Path2D(`M${x - 3} ${y - 8}h6l-3 5z`));
    }
  }

  /** @param {boolean} showHeartbeats */
  drawMessages(showHeartbeats) {
    const { context, run, axis, sight } = this;
    const first = Math.max(run.first + 1, axis.seqAt(sight.from - LOOKBACK));
    const isCrowded = this.#last - first > WIDTH_FACTOR * MAX_EVENTS;
    context.lineWidth = 1.2;
    for (let seq = first; seq <= this.#last; seq++) {
      const letter = run.letter(seq);
      const arrival = run.arrival(seq);
      if (!letter || !arrival || (letter === HEARTBEAT && !showHeartbeats) || (isCrowded && !"VvTS".includes(letter)))
        continue;
      const isLost = run.kind(arrival) === "drop";
      const [x, y] = [this.#x(seq), this.#lanes.get(run.node(seq)) ?? 0];
      const fraction = isLost ? 0.8 : 1;
      const toX = x + (this.#x(arrival) - x) * fraction;
      const toY = y + ((this.#lanes.get(run.node(arrival)) ?? 0) - y) * fraction;
      context.strokeStyle = context.fillStyle = colors()[isLost ? "fault" : (LINE_COLORS[letter] ?? "quiet")];
      context.globalAlpha = letter === HEARTBEAT ? 0.12 : 0.8;
      context.beginPath();
      context.moveTo(x, y);
      context.lineTo(toX, toY);
      if (isLost) {
        for (const side of [-1, 1]) {
          context.moveTo(toX - 3, toY - 3 * side);
          context.lineTo(toX + 3, toY + 3 * side);
        }
      } else context.fillRect(toX - 1.5, toY - 1.5, 3, 3);
      context.stroke();
    }
  }

  drawRequestFaults() {
    for (const seq of this.run.markers.by["request fault"]) {
      const fault = requestFault(this.run, seq);
      const y = this.#lanes.get(fault.server);
      if (y !== undefined && seq <= this.#last) drawOnLane(this.context, { x: this.#x(seq), y }, fault);
    }
  }

  /** Mark the points where requests took effect, if there's enough space. */
  drawEffects() {
    const { context, run } = this;
    if (this.#isCrowded) return;
    context.fillStyle = colors().ink;
    context.globalAlpha = 1;
    for (const { node, from, to, effect } of run.history.calls) {
      if (from > this.#last) break;
      if (!effect || effect < this.#first || this.#x(to) - this.#x(from) < 4 * DOT_RADIUS) continue;
      context.beginPath();
      context.arc(
        this.#x(effect),
        (this.#lanes.get(node) ?? 0) + BAR_OFFSET + BAR_HEIGHT / 2,
        DOT_RADIUS,
        0,
        2 * Math.PI,
      );
      context.fill();
    }
  }
}

/** @type {Record<string, string>} */
const LINE_COLORS = { V: "candidate", v: "candidate", A: "leader", S: "committed", T: "accent" };

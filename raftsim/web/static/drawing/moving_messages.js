/**
 * Draws the messages between servers. When there are many, each link gets a single dot with a count.
 *
 * Heartbeats have no label. At higher playback speeds, they appear as one soft pulse per second from the
 * leader to each follower that's receiving them.
 */

import { CONFIG } from "../cluster/log.js";
import { assignment } from "../trace/commands.js";
import { HEARTBEAT, messageLabel } from "../trace/messages.js";
import { colors, drawLine, isPresenting, lessonKind } from "./canvas.js";
import { RADIUS } from "./geometry.js";
import { LabelPlacer } from "./label_placer.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("./geometry.js").Point} Point */
/** @typedef {import("./geometry.js").Place} Place */
/**
 * `count` is the number of messages that the dot represents.
 * @typedef {{seq: number, src: string, dst: string, count: number}} Dot
 */

const MAX_DOTS = 40; // message count above which each link gets a single dot
const OFFSET = 10; // offset that separates the two directions of a link
const LESSON_OFFSET = 15; // a wider offset for lessons, whose labels are larger
const SLOW_FACTOR = 3; // multiple of the usual flight time at which a message is shown pausing halfway
const PULSE_PERIOD = 3; // a pulse's period, as a multiple of a message's display time
const PULSE_TRAVEL = 0.7; // the fraction of that period during which the pulse is moving
const MAX_LABEL_LENGTH = 16;
const PRESENTED_SCALE = 1.5; // scale factor for labels in presentation mode
const LABEL_RADIUS = 9;
const FAST_S = 0.05; // longest message display time at which heartbeats don't overlap

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
/** Where each label was last drawn, so that a click finds it. Keyed by event number. @type {Map<number, Point>} */
const labelPoints = new Map();

/** Keyed by message type. @type {Record<string, string>} */
const COLORS = { Vote: "candidate", Append: "leader", Install: "committed", TimeoutNow: "accent" };

/**
 * @param {CanvasRenderingContext2D} context scaled to diagram units @param {Moment} moment
 * @param {Map<string, Place>} points keyed by name
 */
export function draw(context, moment, points) {
  const { run } = moment;
  const offset = lessonKind() ? LESSON_OFFSET : OFFSET;
  context.font = "700 10px system-ui, sans-serif";
  context.textAlign = "center";
  if (moment.seen_s > FAST_S) drawPulses(context, moment, points);
  // Moving labels may pass each other, since they would jump if they had to make way.
  const placer = new LabelPlacer([...points.values()], !moment.playing);
  const labels = [];
  labelPoints.clear();
  const scale = isPresenting() ? PRESENTED_SCALE : 1;
  for (const dot of dots(moment)) {
    const [from, to] = [points.get(dot.src), points.get(dot.dst)];
    if (!from || !to) continue;
    const fraction = dot.count > 1 ? 0.5 : progress(moment, dot.seq);
    const along = (/** @type {number} */ fraction, aside = 0) => pointBetween(from, to, fraction, offset + aside);
    const text = dot.count > 1 && run.letter(dot.seq) !== HEARTBEAT ? String(dot.count) : messageText(run, dot.seq);
    const isRequest = run.event(dot.seq).fields.type === "Append";
    if (text !== HEARTBEAT) {
      const point = placer.place(along, fraction, scale * straightHalf(context, text), scale * LABEL_RADIUS);
      labelPoints.set(dot.seq, point);
      labels.push(() => drawLabel(context, point, run, dot.seq, text, scale));
      drawTrail(context, along(0), point, run, dot.seq);
    } else if (isRequest || lessonKind() !== "plain") drawHeartbeat(context, along(fraction), isRequest);
  }
  for (const drawOnTop of labels) drawOnTop();
}

/** Return a message's label, or `HEARTBEAT` to draw it as a dot. @param {import("../run/run.js").Run} run @param {number} seq */
function messageText(run, seq) {
  if (run.letter(seq) === HEARTBEAT) return HEARTBEAT;
  const { fields } = run.event(seq);
  const write = fields.type === "Append" && assignment(String(fields.entries.at(-1).data));
  // The opening lessons only show votes and writes.
  if (lessonKind() === "plain" && !fields.type.startsWith("Vote")) return write || HEARTBEAT;
  return changeText(run, fields) || write || messageLabel(fields);
}

/**
 * Label a message that carries or acknowledges the entry of a membership change. Returns "" for other messages.
 * @param {import("../run/run.js").Run} run @param {any} message
 */
function changeText({ changes }, { type, entries, prev_index, ok, index, term }) {
  if (type === "AppendReply") return ok && changes.label(index, term) ? "saved" : "";
  if (type !== "Append") return "";
  const offset = entries.findLastIndex((/** @type {any} */ entry) => entry.kind === CONFIG);
  const label = offset < 0 ? "" : changes.label(prev_index + 1 + offset, entries[offset].term);
  return label.length > MAX_LABEL_LENGTH ? `entry ${prev_index + 1 + offset}` : label;
}

/** @param {import("../run/run.js").Run} run @param {number} seq */
function messageStyle(run, seq) {
  const { type } = run.event(seq).fields;
  const isLost = run.kind(run.arrival(seq)) === "drop";
  const color = colors()[isLost ? "fault" : (COLORS[type.replace("Reply", "")] ?? "follower")];
  return { color, isReply: type.endsWith("Reply") };
}

/** Return half the length of a label's straight section. @param {CanvasRenderingContext2D} context @param {string} text */
const straightHalf = (context, text) => Math.max(0, context.measureText(text).width / 2 - 5);

/**
 * @param {CanvasRenderingContext2D} context @param {Point} start @param {Point} point
 * @param {import("../run/run.js").Run} run @param {number} seq
 */
function drawTrail(context, start, point, run, seq) {
  const { color, isReply } = messageStyle(run, seq);
  context.strokeStyle = color;
  context.lineWidth = 1;
  context.globalAlpha = 0.35;
  context.setLineDash(isReply ? [2, 3] : []);
  drawLine(context, start, point);
  context.setLineDash([]);
}

/**
 * @param {CanvasRenderingContext2D} context @param {Point} point
 * @param {import("../run/run.js").Run} run @param {number} seq @param {string} text @param {number} scale
 */
function drawLabel(context, point, run, seq, text, scale) {
  const { color, isReply } = messageStyle(run, seq);
  const half = straightHalf(context, text);
  context.strokeStyle = color;
  context.lineWidth = 1.5;
  context.globalAlpha = 1;
  context.save();
  context.translate(point.x, point.y);
  context.scale(scale, scale);
  context.beginPath();
  context.arc(-half, 0, LABEL_RADIUS, Math.PI / 2, 1.5 * Math.PI);
  context.arc(half, 0, LABEL_RADIUS, -Math.PI / 2, Math.PI / 2);
  context.closePath();
  context.fillStyle = isReply ? colors().card : color;
  context.fill();
  context.stroke();
  context.fillStyle = isReply ? color : colors()["on-role"];
  context.fillText(text, 0, 3.5);
  context.restore();
}

/**
 * Draw a single heartbeat or heartbeat reply.
 * @param {CanvasRenderingContext2D} context @param {Point} point @param {boolean} isRequest
 */
function drawHeartbeat(context, point, isRequest) {
  context.globalAlpha = 1;
  context.beginPath();
  context.arc(point.x, point.y, isRequest ? 4 : 3, 0, 2 * Math.PI);
  context.fillStyle = colors()[isRequest ? "leader" : "follower"];
  context.fill();
}

/** @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points */
function drawPulses(context, { state, run, time, seen_s }, points) {
  const period = PULSE_PERIOD * seen_s;
  const phase = reducedMotion.matches ? 1 : (time / period - Math.floor(time / period)) / PULSE_TRAVEL;
  context.strokeStyle = context.fillStyle = colors().leader;
  context.lineCap = "round";
  for (const [name, { up, role, leader, heard }] of state.servers) {
    const [from, to] = [points.get(run.names.of(leader ?? "")), points.get(name)];
    if (!up || role !== "follower" || !from || !to || from === to || time - heard > period) continue;
    const [start, point, end] = [0, Math.min(1, phase), 1].map((fraction) => pointBetween(from, to, fraction, 0));
    context.lineWidth = 2;
    context.globalAlpha = 0.12;
    drawLine(context, start, end);
    if (phase >= 1) continue;
    for (const [radius, alpha] of [
      [9, 0.15],
      [4.5, 0.6],
    ]) {
      context.globalAlpha = alpha * Math.sin(Math.PI * phase);
      context.beginPath();
      context.arc(point.x, point.y, radius, 0, 2 * Math.PI);
      context.fill();
    }
  }
}

/**
 * Return the dots to draw: one per message, or one per link if there are many messages.
 * @param {Moment} moment @returns {Iterable<Dot>}
 */
export function dots(moment) {
  const all = [...visible(moment)];
  if (all.length <= MAX_DOTS) return all;
  /** @type {Map<string, Dot>} */
  const links = new Map();
  for (const dot of all) {
    const key = `${dot.src} ${dot.dst}`;
    const existing = links.get(key);
    if (existing) existing.count += 1;
    else links.set(key, dot);
  }
  return links.values();
}

/**
 * Yield the messages that are in flight, plus those that just arrived and are still displayed.
 * @param {Moment} moment @returns {Iterable<Dot>}
 */
function* visible({ run, state, seq, time, seen_s, since, real }) {
  for (const { seq: sent, src, dst } of state.flying.values()) {
    if (sent <= run.first) continue; // the send event has been discarded
    if (seen_s > FAST_S && run.letter(sent) === HEARTBEAT) continue;
    // The message was lost, or the UI hasn't received its delivery event.
    if ((real || run.omitsLosses) && !run.arrival(sent) && time - run.time(sent) >= seen_s) continue;
    yield { seq: sent, src: run.names.of(src), dst: run.names.of(dst), count: 1 };
  }
  const from = Math.max(since, time - seen_s);
  for (let sent = seq; sent > run.first && run.time(sent) > from; sent--) {
    const letter = run.letter(sent);
    const arrival = run.arrival(sent);
    if (!letter || !arrival || arrival > seq || (seen_s > FAST_S && letter === HEARTBEAT)) continue;
    yield { seq: sent, src: run.node(sent), dst: run.node(arrival), count: 1 };
  }
}

/**
 * Return a message's position, or null if either server isn't drawn or the send event has been discarded.
 * @param {Moment} moment @param {import("../cluster/cluster_state.js").InFlight} flying
 * @param {Map<string, Place>} points
 */
export function messagePoint(moment, flying, points) {
  const { names } = moment.run;
  const [from, to] = [points.get(names.of(flying.src)), points.get(names.of(flying.dst))];
  if (!from || !to || flying.seq <= moment.run.first) return null;
  return labelPoints.get(flying.seq) ?? pointBetween(from, to, progress(moment, flying.seq));
}

/**
 * Return the fraction of its path that a message has traveled. A dropped message stops halfway.
 * @param {Moment} moment @param {number} seq
 */
function progress({ run, time, seen_s, since, flight_s }, seq) {
  if (reducedMotion.matches) return 0.5;
  const arrival = run.arrival(seq);
  const sent = run.time(seq);
  const limit = run.kind(arrival) === "drop" ? 0.5 : 1;
  const shown_s = sent > since ? seen_s : 0;
  const total_s = arrival ? Math.max(run.time(arrival) - sent, shown_s) : Infinity;
  const usual_s = Math.max(flight_s, shown_s);
  if (total_s <= SLOW_FACTOR * usual_s) return total_s ? (limit * (time - sent)) / total_s : limit;
  const [elapsed, remaining] = [(time - sent) / usual_s, (sent + total_s - time) / usual_s];
  return limit * Math.max(Math.min(0.5, elapsed / 2), 1 - remaining / 2);
}

/**
 * @param {Point & {size?: number}} from @param {Point & {size?: number}} to @param {number} fraction
 * @param {number} [offset] distance to the sender's right
 */
export function pointBetween(from, to, fraction, offset = OFFSET) {
  const [x, y] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(x, y) || 1;
  const [start, end] = [RADIUS * (from.size ?? 1) + 9, RADIUS * (to.size ?? 1) + 9];
  const distance = start + fraction * (length - start - end);
  return { x: from.x + (x * distance - y * offset) / length, y: from.y + (y * distance + x * offset) / length };
}

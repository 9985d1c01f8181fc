/**
 * Draws up to two clients in the top corners of the diagram, along with their requests in flight and each server's
 * current value.
 *
 * A trace records only when a server receives a request and when it responds, so the request is animated just before
 * the first event and the response just after the second.
 */

import { colors, drawLine } from "./canvas.js";
import { CENTER, CROWDED_ABOVE, RADIUS, WIDTH } from "./geometry.js";
import { pointBetween } from "./moving_messages.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("../run/linearization_points.js").Call} Call */
/** @typedef {import("./geometry.js").Place} Place */
/** @typedef {import("./geometry.js").Point} Point */

const HALF = { width: 54, height: 18 }; // half the size of a client's box
const FONT = 16;
const BOLD = `650 ${FONT}px system-ui, sans-serif`;
const PILL = { height: 11, margin: 5 };
const VALUE_OFFSET = RADIUS + 19; // distance from a server's center to its value
// Maximum number of requests for which clients are drawn. A run with more is treated as a load test.
const MAX_REQUESTS = 100;

/** Remove the spaces from a write such as "x = 5". @param {string} write */
export const short = (write) => write.replace(" = ", "=");

/**
 * Return the requests to draw. In a lecture, this excludes the requests made by the final checks.
 * @param {import("../run/run.js").Run} run
 */
export function sceneCalls({ history: { staged }, markers }) {
  const end = markers.violation ? 0 : markers.by.caption.at(-1);
  return end ? staged.filter(({ from }) => from < end) : staged;
}

/**
 * @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points
 * @param {number} top the diagram's top edge
 */
export function drawClients(context, moment, points, top) {
  const { run, axis, seq, place, state } = moment;
  const calls = sceneCalls(run);
  if (!calls.length || calls.length > MAX_REQUESTS || points.size > CROWDED_ABOVE) return;
  context.textAlign = "center";
  context.globalAlpha = 1;
  for (const [name, { up, log, applied }] of state.servers) {
    const { x, y, size } = /** @type {Place} */ (points.get(name));
    const text = up && short(run.variants.value(log, applied));
    const side = x < CENTER.x - 1 ? -1 : 1;
    if (text) drawPill(context, { x: x + side * VALUE_OFFSET * size, y: y - 14 }, text, side, "committed", false);
  }
  for (const client of new Set(calls.map(({ client }) => client))) {
    const call = calls.findLast((request) => request.client === client && hasStarted(request, moment));
    const x = client ? WIDTH - HALF.width - 2 : HALF.width + 2;
    const center = { x, y: top + HALF.height + FONT + 6, size: 0.5 };
    const isOver = !!call && isAnswered(call, seq) && (!call.answer || axis.of(call.to) + 1 <= place);
    drawClient(context, center, call, isOver);
    const server = call && points.get(call.node);
    if (server && !isOver) drawRequest(context, center, server, call, moment);
  }
}

/**
 * Return whether a request is in flight or has already arrived. Several events can share a timestamp, so the request
 * stays hidden when playback stops on the event just before it.
 * @param {Call} call @param {Moment} moment
 */
function hasStarted({ from }, { axis, seq, place }) {
  const arrival = axis.of(from);
  return from <= seq || (arrival - 1 <= place && place < arrival);
}

/** @param {Call} call @param {number} seq */
const isAnswered = ({ to }, seq) => to > 0 && to <= seq;

/**
 * @param {CanvasRenderingContext2D} context @param {Point} center
 * @param {Call | undefined} call the client's latest request
 * @param {boolean} isOver whether the response has arrived or will never arrive
 */
function drawClient(context, { x, y }, call, isOver) {
  const { ink, card, quiet } = colors();
  context.fillStyle = card;
  context.strokeStyle = ink;
  context.lineWidth = 2;
  context.beginPath();
  context.rect(x - HALF.width, y - HALF.height, 2 * HALF.width, 2 * HALF.height);
  context.fill();
  context.stroke();
  context.fillStyle = quiet;
  context.font = `${FONT}px system-ui, sans-serif`;
  context.fillText("client", x, y - HALF.height - 6);
  context.fillStyle = ink;
  context.font = BOLD;
  if (call) context.fillText(isOver ? call.answer || "no reply" : call.says, x, y + 6);
}

/** @param {CanvasRenderingContext2D} context @param {Point} client @param {Place} server @param {Call} call @param {Moment} moment */
function drawRequest(context, client, server, call, { run, axis, seq, place }) {
  const violation = run.markers.violation;
  const [from, to] = [call.from, call.to].map((seq) => run.time(seq));
  const isWrong = violation && from <= violation.time && violation.time <= to && run.node(violation.seq) === call.node;
  const isResponse = isAnswered(call, seq);
  const progress = isResponse ? 1 - (place - axis.of(call.to)) : Math.min(1, 1 + place - axis.of(call.from));
  const text = isResponse ? call.answer : call.says;
  const clearance = context.measureText(text).width / 2 + PILL.height - 4; // keeps the label clear of the server
  const edge = { ...server, size: server.size + clearance / RADIUS };
  const [start, end, point] = [0, 1, progress].map((fraction) => pointBetween(client, edge, fraction, 0));
  const responseColor = isWrong ? "violation" : call.outcome === "ok" ? "committed" : "fault";
  const color = isResponse ? responseColor : "accent";
  context.strokeStyle = colors()[color];
  context.globalAlpha = 0.5;
  context.lineWidth = 1.5;
  drawLine(context, start, end);
  context.globalAlpha = 1;
  drawPill(context, point, text, 0, color, true);
}

/**
 * Draw text in a pill-shaped frame. Depending on `side`, the pill starts at the point (1), ends at it (-1), or is
 * centered on it (0).
 * @param {CanvasRenderingContext2D} context @param {Point} point @param {string} text @param {-1 | 0 | 1} side
 * @param {string} color @param {boolean} isFilled
 */
function drawPill(context, { x, y }, text, side, color, isFilled) {
  context.font = BOLD;
  const half = context.measureText(text).width / 2;
  const center = x + side * (half + PILL.margin);
  context.beginPath();
  context.arc(center - half, y, PILL.height, Math.PI / 2, 1.5 * Math.PI);
  context.arc(center + half, y, PILL.height, -Math.PI / 2, Math.PI / 2);
  context.closePath();
  context.fillStyle = colors()[isFilled ? color : "card"];
  context.strokeStyle = colors()[color];
  context.lineWidth = 1.5;
  context.fill();
  context.stroke();
  context.fillStyle = colors()[isFilled ? "on-role" : color];
  context.fillText(text, center, y + 5.5);
}

/**
 * Draws up to two clients in the top corners of the diagram, along with their requests in flight. In
 * presentation mode, it also draws each server's current value.
 *
 * A trace records only when a server receives a request and when it responds, so the request is animated just before
 * the first event and the response just after the second.
 */

import { colors, drawLine, fitText, isPresenting } from "./canvas.js";
import { CENTER, CROWDED_ABOVE, RADIUS, WIDTH } from "./geometry.js";
import { pointBetween } from "./moving_messages.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("../run/linearization_points.js").Call} Call */
/** @typedef {import("./geometry.js").Place} Place */
/** @typedef {import("./geometry.js").Point} Point */

const HALF = { width: 54, height: 18 }; // half the size of a client's box
const FONT = 16;
/** The space that a client and its caption take in a top corner. */
export const CLIENT_CORNER = { width: 2 * HALF.width + 4, height: 2 * HALF.height + FONT + 8 };
const MAX_PILL_WIDTH = 150;
const BOLD = `650 ${FONT}px system-ui, sans-serif`;
const PILL = { height: 11, margin: 5 };
const VALUE_OFFSET = RADIUS + 19; // distance from a server's center to its value
// Maximum number of requests for which clients are drawn. A run with more is treated as a load test.
const MAX_REQUESTS = 100;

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
 * @param {{left: number, top: number, wide: number}} area the diagram's visible area
 */
export function drawClients(context, moment, points, area) {
  const { run, axis, seq, place } = moment;
  const calls = sceneCalls(run);
  if (!calls.length || calls.length > MAX_REQUESTS || points.size > CROWDED_ABOVE) return;
  context.textAlign = "center";
  context.globalAlpha = 1;
  if (isPresenting()) drawValues(context, moment, points, area);
  for (const client of new Set(calls.map(({ client }) => client))) {
    const call = calls.findLast((request) => request.client === client && hasStarted(request, moment));
    const x = client ? WIDTH - HALF.width - 2 : HALF.width + 2;
    const center = { x, y: area.top + HALF.height + FONT + 6, size: 1.1 };
    const isOver = !!call && isAnswered(call, seq) && (!call.answer || axis.of(call.to) + 1 <= place);
    drawClient(context, center, call, isOver);
    const server = call && points.get(call.node);
    if (server && !isOver) drawRequest(context, center, server, call, moment);
  }
}

/**
 * Draw each server's value next to it, on the outside of the ring. The key is omitted if both don't fit.
 * @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points
 * @param {{left: number, wide: number}} area
 */
function drawValues(context, { run, state }, points, { left, wide }) {
  context.font = BOLD;
  for (const [name, { up, log, applied }] of state.servers) {
    const write = up && run.variants.value(log, applied).replace(" = ", "=");
    if (!write) continue;
    const { x, y, size } = /** @type {Place} */ (points.get(name));
    const side = x < CENTER.x - 1 ? -1 : 1;
    const start = x + side * VALUE_OFFSET * size;
    const space = (side < 0 ? start - left : left + wide - start) - PILL.margin - PILL.height;
    const text = context.measureText(write).width <= space ? write : write.slice(write.indexOf("=") + 1);
    drawPill(context, { x: start, y: y - 14 }, fitText(context, text, space), side, "committed", false);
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
  context.strokeStyle = quiet;
  context.lineWidth = 1.5;
  context.beginPath();
  context.rect(x - HALF.width, y - HALF.height, 2 * HALF.width, 2 * HALF.height);
  context.fill();
  context.stroke();
  context.fillStyle = quiet;
  context.font = `${FONT}px system-ui, sans-serif`;
  context.fillText("client", x, y - HALF.height - 6);
  context.fillStyle = ink;
  context.font = BOLD;
  if (!call) return;
  const text = isOver ? call.answer || "no reply" : call.says;
  context.fillText(fitText(context, text, 2 * HALF.width - 6), x, y + 6);
}

/** @param {CanvasRenderingContext2D} context @param {Point} client @param {Place} server @param {Call} call @param {Moment} moment */
function drawRequest(context, client, server, call, { run, axis, seq, place }) {
  const violation = run.markers.violation;
  const [from, to] = [call.from, call.to].map((seq) => run.time(seq));
  const isWrong = violation && from <= violation.time && violation.time <= to && run.node(violation.seq) === call.node;
  const isResponse = isAnswered(call, seq);
  const progress = isResponse ? 1 - (place - axis.of(call.to)) : Math.min(1, 1 + place - axis.of(call.from));
  const text = fitText(context, isResponse ? call.answer : call.says, MAX_PILL_WIDTH);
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
  drawPill(
    context,
    { x: Math.max(clearance + 6, Math.min(point.x, WIDTH - clearance - 6)), y: point.y },
    text,
    0,
    color,
    true,
  );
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

/** Draws the faults that struck one request, such as a lost response, in the diagram and on the timeline. */

import { colors, drawLine, fitText } from "./canvas.js";
import { CENTER, RADIUS } from "./geometry.js";

/** @typedef {import("./geometry.js").Point} Point */
/** @typedef {{server: string, name: string, request: string, isResponse: boolean}} RequestFault */

const FONT = "600 12px system-ui, sans-serif";
const CROSS = 4; // half the width of a cross
const CARD = { width: 210, height: 38, margin: 8 };
const STUB = { width: 10, height: 16 }; // the extent of a request's line on the timeline

/** @param {import("../run/run.js").Run} run @param {number} seq @returns {RequestFault} */
export function requestFault(run, seq) {
  const [, server, name, request] = run.event(seq).fields;
  return { server, name, request, isResponse: name.endsWith("response") };
}

/**
 * Draw the latest fault, if it's recent, as a card in the middle of the ring with a broken line to its server.
 * @param {CanvasRenderingContext2D} context @param {import("../run/player.js").Moment} moment
 * @param {Map<string, import("./geometry.js").Place>} points
 */
export function drawRequestFault(context, { run, seq, axis, place }, points) {
  const struck = run.markers.adjacent("request fault", seq + 1, -1);
  if (!struck || !axis.isRecent(run.time(struck), place)) return;
  const { server, name, request } = requestFault(run, struck);
  const { fault, card, ink } = colors();
  const point = points.get(server);
  context.globalAlpha = 1;
  context.lineWidth = 1.5;
  context.strokeStyle = fault;
  const distance = point ? Math.hypot(CENTER.x - point.x, CENTER.y - point.y) : 0;
  if (point && distance) {
    const share = (RADIUS * point.size + 4 * CROSS) / distance;
    const end = { x: point.x + (CENTER.x - point.x) * share, y: point.y + (CENTER.y - point.y) * share };
    context.setLineDash([4, 3]);
    drawLine(context, CENTER, end);
    context.setLineDash([]);
    drawCross(context, end);
  }
  context.font = FONT;
  const text = fitText(context, request, CARD.width - 2 * CARD.margin);
  const width = Math.max(...[text, name].map((line) => context.measureText(line).width)) + 2 * CARD.margin;
  context.fillStyle = card;
  context.beginPath();
  context.rect(CENTER.x - width / 2, CENTER.y - CARD.height / 2, width, CARD.height);
  context.fill();
  context.stroke();
  context.textAlign = "center";
  context.fillStyle = ink;
  context.fillText(text, CENTER.x, CENTER.y - 4);
  context.fillStyle = fault;
  context.fillText(name, CENTER.x, CENTER.y + 12);
}

/**
 * Draw a fault at a point on its server's lane. A request comes toward the lane, and a response leaves it.
 * @param {CanvasRenderingContext2D} context @param {Point} point @param {RequestFault} fault
 */
export function drawOnLane(context, { x, y }, { name, isResponse }) {
  const start = isResponse ? { x, y } : { x: x - STUB.width, y: y + STUB.height };
  const end = isResponse ? { x: x + STUB.width, y: y + STUB.height - CROSS } : { x, y };
  context.globalAlpha = 1;
  context.lineWidth = 1.5;
  context.strokeStyle = context.fillStyle = colors().fault;
  drawLine(context, start, end);
  drawCross(context, end);
  context.font = FONT;
  context.fillText(name, end.x + 2 * CROSS, y + STUB.height);
}

/** @param {CanvasRenderingContext2D} context @param {Point} center */
function drawCross(context, { x, y }) {
  for (const side of [-CROSS, CROSS]) drawLine(context, { x: x - CROSS, y: y - side }, { x: x + CROSS, y: y + side });
}

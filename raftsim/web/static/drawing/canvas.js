/** Sets up a canvas at the screen's resolution and reads the theme colors for drawing on it. */

import { ellipsize } from "../page/short_text.js";

/** @typedef {Record<string, string>} Colors */

const MIN_CHARACTER_WIDTH = 2;
const NAMES = [
  "ink",
  "quiet",
  "rule",
  "paper",
  "card",
  "on-role",
  "follower",
  "candidate",
  "leader",
  "committed",
  "fault",
  "violation",
  "lane",
  "accent",
];

/**
 * Clear a canvas and return its context, scaled to CSS pixels. Returns null if the canvas has no size.
 * @param {HTMLCanvasElement} canvas
 */
export function clearCanvas(canvas) {
  const { clientWidth: width, clientHeight: height } = canvas;
  const context = canvas.getContext("2d");
  if (!width || !height || !context) return null;
  const scale = devicePixelRatio;
  const [pixelWidth, pixelHeight] = [Math.round(width * scale), Math.round(height * scale)];
  if (canvas.width !== pixelWidth || canvas.height !== pixelHeight)
    [canvas.width, canvas.height] = [pixelWidth, pixelHeight];
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  return { context, width, height };
}

/**
 * Draw a line in the context's current style.
 * @param {CanvasRenderingContext2D} context @param {{x: number, y: number}} start @param {{x: number, y: number}} end
 */
export function drawLine(context, start, end) {
  context.beginPath();
  context.moveTo(start.x, start.y);
  context.lineTo(end.x, end.y);
  context.stroke();
}

/**
 * Shorten text with an ellipsis until it fits in `width`, using the context's current font.
 * @param {CanvasRenderingContext2D} context @param {string} text @param {number} width
 */
export function fitText(context, text, width) {
  let limit = Math.min(text.length, Math.ceil(width / MIN_CHARACTER_WIDTH));
  while (limit > 1 && context.measureText(ellipsize(text, limit)).width > width) limit -= 1;
  return ellipsize(text, limit);
}

export const isPresenting = () => document.body.hasAttribute("data-presents");

/** Return the kind of lesson being presented (`plain`, `lesson`, or `lecture`), or an empty string if there is none. */
export const lessonKind = () => (isPresenting() && document.body.dataset.tour) || "";

/** @type {Colors | null} */
let cached = null;
for (const query of ["(prefers-color-scheme: dark)", "(forced-colors: active)"]) {
  matchMedia(query).addEventListener("change", () => (cached = null));
}

/** Return the current theme colors, keyed by name. @returns {Colors} */
export function colors() {
  if (!cached) {
    const style = getComputedStyle(document.documentElement);
    cached = Object.fromEntries(NAMES.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
  }
  return cached;
}

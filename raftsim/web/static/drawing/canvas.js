/** Sets up a canvas at the screen's resolution and reads the theme colors for drawing on it. */

/** @typedef {Record<string, string>} Colours */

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
export function clean(canvas) {
  const { clientWidth: width, clientHeight: height } = canvas;
  const context = canvas.getContext("2d");
  if (!width || !height || !context) return null;
  const scale = devicePixelRatio;
  const [wide, high] = [Math.round(width * scale), Math.round(height * scale)];
  if (canvas.width !== wide || canvas.height !== high) [canvas.width, canvas.height] = [wide, high];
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

/** Return the kind of lesson being presented (`plain`, `lesson`, or `lecture`), or an empty string if there is none. */
export const lessonKind = () => (document.body.hasAttribute("data-presents") && document.body.dataset.tour) || "";

/** @type {Colours | null} */
let known = null;
for (const query of ["(prefers-color-scheme: dark)", "(forced-colors: active)"]) {
  matchMedia(query).addEventListener("change", () => (known = null));
}

/** Return the current theme colors, keyed by name. @returns {Colours} */
export function colours() {
  if (!known) {
    const style = getComputedStyle(document.documentElement);
    known = Object.fromEntries(NAMES.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
  }
  return known;
}

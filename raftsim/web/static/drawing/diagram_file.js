/** Exports the cluster diagram as an SVG file for slides. The animated parts are redrawn as SVG elements. */

import { saveFile, svg } from "../page/dom.js";

const STYLE_PROPERTIES = [
  ...["fill", "fill-opacity", "stroke", "stroke-width", "stroke-dasharray", "stroke-linecap", "stroke-opacity"],
  ...["font-family", "font-size", "font-weight", "text-anchor", "text-decoration", "paint-order", "opacity", "display"],
];
const PAGE_ATTRIBUTES = ["class", "role", "tabindex", "aria-label", "aria-pressed", "aria-hidden"];

/** Download an SVG element as a file. @param {SVGSVGElement} picture @param {string} name */
export function saveSvg(picture, name) {
  const file = new Blob([new XMLSerializer().serializeToString(picture)], { type: "image/svg+xml" });
  saveFile(file, `${name}.svg`);
}

/** Return a copy of an element that looks the same without the page's stylesheets. @param {SVGElement} element */
export function styledCopy(element) {
  const copy = /** @type {SVGElement} */ (element.cloneNode(true));
  const copies = [copy, ...copy.querySelectorAll("*")];
  for (const [index, original] of [element, ...element.querySelectorAll("*")].entries()) {
    const style = getComputedStyle(original);
    for (const name of STYLE_PROPERTIES) copies[index].setAttribute(name, style.getPropertyValue(name));
    for (const name of PAGE_ATTRIBUTES) copies[index].removeAttribute(name);
  }
  return copy;
}

/** Implements the canvas methods that the diagram uses, but produces SVG elements. */
export class SvgContext {
  layer = svg("g");
  strokeStyle = "";
  fillStyle = "";
  lineWidth = 1;
  lineCap = "butt";
  globalAlpha = 1;
  font = "";
  textAlign = "center";
  #dash = "";
  #path = "";
  #transforms = [""];

  beginPath() {
    this.#path = "";
  }

  closePath() {
    this.#path += "Z";
  }

  /** @param {number} x @param {number} y */
  moveTo(x, y) {
    this.#path += `M${x} ${y}`;
  }

  /** @param {number} x @param {number} y */
  lineTo(x, y) {
    this.#path += `L${x} ${y}`;
  }

  /** @param {number} x @param {number} y @param {number} width @param {number} height */
  rect(x, y, width, height) {
    this.#path += `M${x} ${y}h${width}v${height}h${-width}Z`;
  }

  /** @param {number} x @param {number} y @param {number} radius @param {number} from @param {number} to */
  arc(x, y, radius, from, to) {
    const end = Math.min(to, from + 2 * Math.PI - 1e-3); // SVG doesn't draw an arc that ends at its starting point
    const at = (/** @type {number} */ angle) => `${x + radius * Math.cos(angle)} ${y + radius * Math.sin(angle)}`;
    this.#path += `${this.#path ? "L" : "M"}${at(from)}A${radius} ${radius} 0 ${Number(end - from > Math.PI)} 1 ${at(end)}`;
  }

  /** @param {readonly number[]} dash */
  setLineDash(dash) {
    this.#dash = dash.join(" ");
  }

  save() {
    this.#transforms.push(this.#transforms[this.#transforms.length - 1]);
  }

  restore() {
    this.#transforms.pop();
  }

  /** @param {number} x @param {number} y */
  translate(x, y) {
    this.#transforms[this.#transforms.length - 1] += ` translate(${x} ${y})`;
  }

  /** @param {number} x @param {number} y */
  scale(x, y) {
    this.#transforms[this.#transforms.length - 1] += ` scale(${x} ${y})`;
  }

  fill() {
    this.#add(svg("path", { d: this.#path, fill: this.fillStyle }));
  }

  stroke() {
    const line = { "stroke-width": this.lineWidth, "stroke-linecap": this.lineCap, "stroke-dasharray": this.#dash };
    this.#add(svg("path", { d: this.#path, fill: "none", stroke: this.strokeStyle, ...line }));
  }

  /** @param {string} text @param {number} x @param {number} y */
  fillText(text, x, y) {
    const [, weight = "400", size, family] = /^(?:(\d+) )?([\d.]+)px (.*)$/.exec(this.font) ?? [];
    const font = { "font-weight": weight, "font-size": size, "font-family": family, "text-anchor": "middle" };
    this.#add(svg("text", { x, y, fill: this.fillStyle, ...font }, text));
  }

  /** @param {string} text */
  measureText(text) {
    const context = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
    context.font = this.font;
    return context.measureText(text);
  }

  /** @param {SVGElement} element */
  #add(element) {
    element.setAttribute("opacity", String(this.globalAlpha));
    element.setAttribute("transform", this.#transforms[this.#transforms.length - 1]);
    this.layer.append(element);
  }
}

/** Helpers for creating and updating elements. Strings are always inserted as text, never as markup. */

const SVG = "http://www.w3.org/2000/svg";
const MAX_TEXT = 5000; // maximum characters per element, because a string in a trace can have millions

/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => void)>} Attributes */
/** @typedef {Node | string | number | null | undefined | false} Child */

/**
 * Create an HTML element. An attribute whose value is a function becomes a listener for the event with that name.
 * @template {keyof HTMLElementTagNameMap} T @param {T} tag @param {Attributes} [attributes] @param {...Child} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export const h = (tag, attributes = {}, ...children) => populate(document.createElement(tag), attributes, children);

/**
 * Create an SVG element.
 * @template {keyof SVGElementTagNameMap} T @param {T} tag @param {Attributes} [attributes] @param {...Child} children
 * @returns {SVGElementTagNameMap[T]}
 */
export const svg = (tag, attributes = {}, ...children) =>
  populate(/** @type {SVGElementTagNameMap[T]} */ (document.createElementNS(SVG, tag)), attributes, children);

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children */
function populate(element, attributes, children) {
  setAttributes(element, attributes);
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== false).map(asNode));
  return element;
}

/** @param {Child} child @returns {Node | string} */
const asNode = (child) => (child instanceof Node ? child : truncate(String(child)));

/** Truncate a string that's too long to display. @param {string} text */
const truncate = (text) => (text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text);

/**
 * Set the attributes whose values have changed. Null and false remove an attribute.
 * @param {Element} element @param {Attributes} attributes
 */
export function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value === null || value === undefined || value === false) element.removeAttribute(name);
    else {
      const text = value === true ? "" : String(value);
      if (element.getAttribute(name) !== text) element.setAttribute(name, text);
    }
  }
}

/** @param {Element} element @param {string} text */
export function setText(element, text) {
  const truncated = truncate(text);
  if (element.textContent === truncated) return;
  const { firstChild } = element;
  // Updating a text node is cheaper than replacing it, which makes the browser recompute many styles.
  if (truncated && firstChild instanceof Text && !firstChild.nextSibling) firstChild.data = truncated;
  else element.textContent = truncated;
}

/**
 * Replace an element's children with `children`, leaving those that are already in the right position untouched.
 * @param {Element} parent @param {Element[]} children
 */
export function setChildren(parent, children) {
  const keep = new Set(children);
  for (const child of [...parent.children]) if (!keep.has(child)) child.remove();
  for (const [index, child] of children.entries()) {
    if (parent.children[index] !== child) parent.insertBefore(child, parent.children[index] ?? null);
  }
}

/** Download a file through the browser. @param {Blob} file @param {string} name */
export function saveFile(file, name) {
  const href = URL.createObjectURL(file);
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 1000);
}

/**
 * Focus an element, first expanding any collapsed sections that contain it.
 * @param {HTMLElement | null} [element]
 */
export function focusInside(element) {
  for (let section = element?.closest("details"); section; section = section.parentElement?.closest("details"))
    section.open = true;
  element?.focus();
}

/** Join class names, skipping any that are false. @param {...(string | false)} names */
export const classNames = (...names) => names.filter(Boolean).join(" ");

/** Return the element with this ID, which must exist. @param {string} id @returns {any} */
export const byId = (id) => document.getElementById(id);

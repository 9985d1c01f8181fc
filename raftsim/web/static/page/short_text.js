/** Shortens names and values for places with little space. */

const DOMAIN = /\.[a-z].*$/i;
const MAX_KEY_LENGTH = 8; // maximum length of a variable's path before only its last segment is shown

/** Return at most `limit` characters, ending in an ellipsis if the text is longer. @param {string} text @param {number} limit */
export function ellipsize(text, limit) {
  const characters = [...text];
  return characters.length > limit ? `${characters.slice(0, Math.max(0, limit - 1)).join("")}…` : text;
}

/** Return a variable's path, or only its last segment if the path is long. @param {string} path */
export const shortKey = (path) => (path.length > MAX_KEY_LENGTH ? path.slice(path.lastIndexOf("/") + 1) : path);

/**
 * Return a label such as "x=5" with at most `limit` characters. The key is shortened before the value is.
 * @param {import("../trace/commands.js").Write} write @param {number} limit
 */
export function shortWrite({ key, value }, limit) {
  const keyLimit = Math.max(limit >> 1, limit - 1 - value.length);
  return ellipsize(key ? `${ellipsize(shortKey(key), keyLimit)}=${value}` : value, limit);
}

/**
 * Map each name to a version with at most `limit` characters.
 *
 * Host names often share a prefix and a domain, so this omits the domain and keeps the part that differs.
 * @param {readonly string[]} names @param {number} limit @returns {Map<string, string>}
 */
export function shortNames(names, limit) {
  const hosts = names.map((name) => name.replace(DOMAIN, ""));
  const candidates = new Set(hosts).size === names.length ? hosts : names;
  const shorten = (/** @type {string} */ name) => (name.length > limit ? distinctPart(name, candidates, limit) : name);
  return new Map(names.map((name, index) => [name, name.length > limit ? shorten(candidates[index]) : name]));
}

/** @param {string} name @param {readonly string[]} names @param {number} limit */
function distinctPart(name, names, limit) {
  const shared = Math.max(0, ...names.filter((other) => other !== name).map((other) => commonPrefix(name, other)));
  if (shared < limit - 1) return ellipsize(name, limit);
  const wordStarts = [...name.matchAll(/(?<![a-z0-9])[a-z0-9]/gi)].map(({ index }) => index);
  const start =
    wordStarts.find((index) => index <= shared && name.length - index < limit) ??
    Math.min(shared, name.length - limit + 1);
  return ellipsize(`…${name.slice(start)}`, limit);
}

/** Return the length of the prefix that two strings share. @param {string} a @param {string} b */
function commonPrefix(a, b) {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}

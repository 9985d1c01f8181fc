/**
 * Describes commands of a state machine as `raftsim explain` does. The rules and their reasons are in
 * raftsim/trace/sentences.py.
 */

import { unpacked } from "./msgpack.js";

const READ = 10_000; // bytes; of a longer command only the length is shown
const LONG = 100; // characters
const SHORT = 14; // characters of a value in a diagram
const TIMES = 1e6; // larger whole numbers are taken for nanoseconds and left out
const PREFIX = 0xc1; // first byte of commands for wrappers of the state machine, by name, and for sessions
const TEXT = /^[ -~]+$/;
const NAME = /^[a-z]+/;

/** Describes a command, given in hexadecimal. Any bytes are accepted. @param {string} data */
export function command(data) {
  const size = data.length >> 1;
  let words = "";
  try {
    if (size <= READ) words = commandWords(bytes(data));
  } catch {} // not MessagePack
  const letters = [...words];
  return (letters.length > LONG ? `${letters.slice(0, LONG).join("")}…` : words) || `a ${size}-byte command`;
}

/**
 * A write of one short value to a variable, such as "x = 5"; empty for other commands, and for the numbered variables of
 * the step `put`.
 * @param {string} data in hexadecimal
 */
export function assignment(data) {
  if (data.length > 4 * LONG) return "";
  try {
    const [verb, , name, items] = /** @type {any[]} */ (unpacked(bytes(data)));
    return verb === "put" && items instanceof Map && items.size === 1 ? valueText(name, ...items.values()) : "";
  } catch {
    return "";
  }
}

/** Such as "x = 5"; empty if that is too long for a diagram. @param {unknown} name @param {unknown} [value] */
export function valueText(name, value = "nothing") {
  const text = `${name} = ${value}`;
  return text.length <= SHORT && !text.startsWith("scenario/") ? text : "";
}

/** @param {string} data in hexadecimal */
function bytes(data) {
  const all = new Uint8Array(data.length >> 1);
  for (let place = 0; place < all.length; place++) all[place] = parseInt(data.slice(2 * place, 2 * place + 2), 16);
  return all;
}

/** Returns an empty string, or throws, for bytes that are no known command. @param {Uint8Array} data */
function commandWords(data) {
  let inner = data;
  if (data[0] === PREFIX) {
    const name = NAME.exec(String.fromCharCode(...data.subarray(1)));
    if (name) return `an internal command (${name[0]})`;
    const parts = unpacked(data.subarray(1));
    if (!Array.isArray(parts) || parts.length !== 4 || !(parts[3] instanceof Uint8Array)) return "a session command";
    inner = parts[3];
  }
  const text = String.fromCharCode(...inner);
  if (TEXT.test(text)) return text;
  const parts = unpacked(inner);
  return Array.isArray(parts) && typeof parts[0] === "string" ? parts.filter(tells).map(word).join(" ") : "";
}

/** @param {unknown} part */
function tells(part) {
  if (typeof part === "number") return Math.abs(part) < TIMES;
  const inner = part instanceof Map ? [...part].flat() : part;
  if (Array.isArray(inner)) return inner.every((item) => typeof item === "string");
  return typeof part === "string" || typeof part === "boolean";
}

/** Text as it is, other values as JSON. @param {unknown} part */
function word(part) {
  if (!(part instanceof Map)) return typeof part === "string" ? part : JSON.stringify(part);
  // An object could change the order of the keys.
  return `{${[...part].map((pair) => pair.map((text) => JSON.stringify(text)).join(":")).join(",")}}`;
}

/**
 * Describes state machine commands the same way that `raftsim explain` does. See raftsim/trace/sentences.py for the
 * rules and the reasoning behind them.
 */

import { decode } from "./msgpack.js";

/** What a log entry writes. `key` is a variable's path, or "" if `value` describes a different kind of entry. */
/** @typedef {{key: string, value: string}} Write */

const MAX_DECODED_BYTES = 10_000; // maximum size of a command to decode; only the length of a larger command is shown
const MAX_CHARACTERS = 100; // maximum length of a description before it's truncated
const MAX_LABEL_LENGTH = 14; // maximum length of a value's label in the diagram
const TIME_THRESHOLD = 1e6; // threshold at which an integer is assumed to be a nanosecond timestamp and is omitted
const PREFIX = 0xc1; // first byte of session commands and of named commands for state machine wrappers
const TEXT = /^[ -~]+$/;
const NAME = /^[a-z]+/;

/** Describe a hex-encoded command, which may contain arbitrary bytes. @param {string} data */
export function command(data) {
  const size = data.length >> 1;
  let description = "";
  try {
    if (size <= MAX_DECODED_BYTES) description = describe(bytes(data));
  } catch {} // not valid MessagePack
  const characters = [...description];
  return (
    (characters.length > MAX_CHARACTERS ? `${characters.slice(0, MAX_CHARACTERS).join("")}…` : description) ||
    `a ${size}-byte command`
  );
}

/**
 * Describe a command that writes one short value to a variable, such as "x = 5".
 *
 * Returns an empty string for other commands and for the numbered variables that the `put` step writes.
 * @param {string} data hex-encoded
 */
export function assignment(data) {
  if (data.length > 4 * MAX_CHARACTERS) return "";
  try {
    const [verb, , name, items] = /** @type {any[]} */ (decode(bytes(data)));
    return verb === "put" && items instanceof Map && items.size === 1 ? valueText(name, ...items.values()) : "";
  } catch {
    return "";
  }
}

/**
 * Return the variable and value that a command writes, or null if it's a different kind of command.
 * @param {string} data hex-encoded @returns {Write | null}
 */
export function variableWrite(data) {
  try {
    const outer = bytes(data);
    const inner = outer[0] === PREFIX ? /** @type {any[]} */ (decode(outer.subarray(1)))[3] : outer;
    const [verb, , key, items] = /** @type {any[]} */ (decode(inner));
    if (verb !== "put" || !(items instanceof Map)) return null;
    const values = items.size === 1 ? [...items.values()] : [...items].map((item) => item.join(":"));
    return { key: String(key), value: values.join(" ") };
  } catch {
    return null;
  }
}

/**
 * Return a label such as "x = 5", or an empty string if it's too long for the diagram.
 * @param {unknown} name @param {unknown} [value]
 */
export function valueText(name, value = "nothing") {
  const text = `${name} = ${value}`;
  return text.length <= MAX_LABEL_LENGTH && !text.startsWith("scenario/") ? text : "";
}

/** @param {string} data hex-encoded */
function bytes(data) {
  const decoded = new Uint8Array(data.length >> 1);
  for (let index = 0; index < decoded.length; index++)
    decoded[index] = parseInt(data.slice(2 * index, 2 * index + 2), 16);
  return decoded;
}

/** Describe a command. If it isn't recognized, this returns an empty string or throws. @param {Uint8Array} data */
function describe(data) {
  let inner = data;
  if (data[0] === PREFIX) {
    const name = NAME.exec(String.fromCharCode(...data.subarray(1)));
    if (name) return `an internal command (${name[0]})`;
    const parts = decode(data.subarray(1));
    if (!Array.isArray(parts) || parts.length !== 4 || !(parts[3] instanceof Uint8Array)) return "a session command";
    inner = parts[3];
  }
  const text = String.fromCharCode(...inner);
  if (TEXT.test(text)) return text;
  const parts = decode(inner);
  return Array.isArray(parts) && typeof parts[0] === "string"
    ? parts.filter(isInformative).map(formatPart).join(" ")
    : "";
}

/** @param {unknown} part */
function isInformative(part) {
  if (typeof part === "number") return Math.abs(part) < TIME_THRESHOLD;
  const inner = part instanceof Map ? [...part].flat() : part;
  if (Array.isArray(inner)) return inner.every((item) => typeof item === "string");
  return typeof part === "string" || typeof part === "boolean";
}

/** Return strings unchanged and format other values as JSON. @param {unknown} part */
function formatPart(part) {
  if (!(part instanceof Map)) return typeof part === "string" ? part : JSON.stringify(part);
  // Converting the map to an object could reorder its keys.
  return `{${[...part].map((pair) => pair.map((text) => JSON.stringify(text)).join(":")).join(",")}}`;
}

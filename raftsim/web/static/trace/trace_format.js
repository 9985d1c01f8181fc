/** Parses and validates the lines of a trace. Trace files are untrusted, so any problem throws BadTrace. */

import { FIELDS } from "./event_schema.js";
import { checker, objectChecker } from "./shape_checker.js";

/** @typedef {{time: number, seq: number, node: string, kind: string, cause: number | null, fields: any}} TraceEvent */
/**
 * The cluster's state at the start of one part of a long trace, expressed as events. `before` is the number of the last
 * event before that part.
 * @typedef {{before: number, time: number, events: [node: string, kind: string, fields: any][]}} SoFar
 */
/**
 * `seed` is a string because it may be too large for a JavaScript number.
 * @typedef {{schema: string, version: string, file: string, scenario: string, seed: string,
 *   servers: Record<string, string>, mutant: string, lease_s: number, so_far?: SoFar}} Header
 */
/**
 * `judged` maps each invariant's name to the time when it first had something to check. Invariants that never did are
 * omitted.
 * @typedef {{events: number, digest: string, verdict: string, reason: string, judged: Record<string, number>}} Ending
 */

export const SCHEMA = "raftsim.trace/2";

/** The kinds of lecture caption. A trace records captions as fault events. */
export const CAPTIONS = new Set(["say", "ask", "note"]);

export const MAX_SERVERS = 500; // limited because every copy of the state includes all servers
export const TOO_MANY_SERVERS = `the trace has more than ${MAX_SERVERS} servers`;
const MAX_NAME = 253; // the maximum length of a hostname
const MAX_DEPTH = 1000; // nesting is limited because values are processed recursively

export class BadTrace extends Error {}

const isHeader = objectChecker({
  schema: "str",
  version: "str",
  file: "str",
  scenario: "str",
  seed: "int",
  servers: "map",
  mutant: "str",
});
const isEnding = objectChecker({ events: "int", digest: "str", verdict: "str", reason: "str", judged: "map" });
/** Validators for an event's fields, keyed by event kind. */
const CHECKS = new Map(Object.entries(FIELDS).map(([kind, shape]) => [kind, checker(shape)]));

/** @param {string} line @returns {Header} */
export function parseHeader(line) {
  const header = { lease_s: 0, ...parseObject(line, "not a raftsim trace (expected a JSON object)") };
  if (typeof header.schema === "string" && header.schema !== SCHEMA) {
    throw new BadTrace(`unsupported schema “${header.schema.slice(0, 40)}” (expected “${SCHEMA}”)`);
  }
  const isServer = (/** @type {[string, unknown]} */ [name, id]) => isName(name) && typeof id === "string";
  const isValid = isHeader(header) && Number.isFinite(header.lease_s) && Object.entries(header.servers).every(isServer);
  if (!isValid) throw new BadTrace("not a valid raftsim trace header");
  if (Object.keys(header.servers).length > MAX_SERVERS) throw new BadTrace(TOO_MANY_SERVERS);
  return { ...header, seed: /"seed":\s*(-?\d+)/.exec(line)?.[1] ?? "" };
}

/**
 * Parse an event or the trace's closing line.
 * @param {string} line @param {number} seq the expected event number
 * @param {number} time the previous event's time @returns {{event: TraceEvent} | {ending: Ending}}
 */
export function parseLine(line, seq, time) {
  const record = parseObject(line, "not a JSON object");
  if ("events" in record) {
    if (!isEnding(record) || record.events !== seq - 1)
      throw new BadTrace(`expected an event, or a closing line with an event count of ${seq - 1}`);
    return { ending: record };
  }
  return { event: checkedEvent(record, seq, time) };
}

/** @param {any} event @param {number} seq @param {number} time @returns {TraceEvent} */
export function checkedEvent(event, seq, time) {
  const { kind, cause } = event;
  if (!isName(event.node) || !Number.isFinite(event.time)) throw new BadTrace("not a valid event");
  if (event.seq !== seq) throw new BadTrace(`expected event ${seq}`);
  if (event.time < time) throw new BadTrace("the event's time is earlier than the previous event's");
  const fits = CHECKS.get(kind);
  if (!fits) throw new BadTrace(`unknown event kind “${String(kind).slice(0, 40)}”`);
  if (cause !== null && !(Number.isInteger(cause) && 0 < cause && cause < seq)) {
    throw new BadTrace("an event's cause must be an earlier event or null");
  }
  if (!fits(event.fields)) throw new BadTrace(`invalid fields for event kind “${kind}”`);
  return event;
}

/** @param {unknown} value */
const isName = (value) => typeof value === "string" && value.length <= MAX_NAME;

/** @param {string} line @param {string} errorMessage @returns {any} */
function parseObject(line, errorMessage) {
  if (line.length > 2 * MAX_DEPTH && depth(line) > MAX_DEPTH) throw new BadTrace("the JSON is nested too deeply");
  try {
    const parsed = JSON.parse(line);
    if (parsed !== null && typeof parsed === "object" && !Array.isArray(parsed)) return parsed;
  } catch {}
  throw new BadTrace(errorMessage);
}

/** Return the maximum nesting depth of the arrays and objects in a JSON string. @param {string} line */
function depth(line) {
  let [current, deepest, inString] = [0, 0, false];
  for (let index = 0; index < line.length; index++) {
    const character = line[index];
    if (character === "\\") index += 1;
    else if (character === '"') inString = !inString;
    else if (!inString && (character === "[" || character === "{")) deepest = Math.max(deepest, ++current);
    else if (!inString && (character === "]" || character === "}")) current -= 1;
  }
  return deepest;
}

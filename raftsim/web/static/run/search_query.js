/** Parses search queries, which can contain filters (`node:n3 kind:vote term:7 entry:17`) and free text. */

import { FIELDS } from "../trace/event_schema.js";
import { sentence } from "../trace/sentences.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/** @typedef {(run: Run, seq: number) => boolean} Test returns whether an event matches */

/** Thrown for an invalid query. The message explains the problem. */
export class BadQuery extends Error {}

const PARTS = /(?:"[^"]*"?|[^\s"])+/g; // a quoted phrase is a single part
const FIELD = /^([a-z]+):(.*)$/is;
const REPLY = /Reply$/;

/**
 * Compile a query into a predicate that requires an event to match every part. Throws BadQuery if the query is invalid.
 * @param {string} query @param {Iterable<string>} servers @returns {Test}
 */
export function parse(query, servers) {
  const tests = (query.match(PARTS) ?? []).map((part) => {
    const [, field, value] = FIELD.exec(part) ?? [];
    if (!field) return containsText(normalize(part));
    const test = TESTS[field.toLowerCase()];
    if (!test)
      throw new BadQuery(`Unknown filter “${field}:”. Use node:, kind:, term:, or entry:, or put the text in quotes.`);
    return test(normalize(value), servers);
  });
  return (run, seq) => tests.every((test) => test(run, seq));
}

/** @param {string} text */
const normalize = (text) => text.replaceAll('"', "").toLowerCase();

/** @param {string} words @returns {Test} */
const containsText = (words) => (run, seq) =>
  `${sentence(run.event(seq), run.names)}\n${run.changes.sentence(seq)}`.toLowerCase().includes(words);

/**
 * Parsing events takes most of the search time, so these tests avoid it whenever they can.
 * @type {Record<string, (value: string, servers: Iterable<string>) => Test>}
 */
const TESTS = {
  node(value, servers) {
    const name = lookUp("server", value, [...servers]);
    return (run, seq) => run.node(seq) === name;
  },
  kind(value) {
    const messages = FIELDS.send.any.filter((/** @type {string} */ type) => !REPLY.test(type));
    const kind = lookUp("kind", value, [...Object.keys(FIELDS), ...messages]);
    if (Object.hasOwn(FIELDS, kind)) return (run, seq) => run.kind(seq) === kind;
    return (run, seq) => MESSAGE_KINDS.has(run.kind(seq)) && message(run.event(seq)).type.replace(REPLY, "") === kind;
  },
  term(value) {
    const expected = parseNumber("term", value);
    return (run, seq) => term(run.event(seq)) === expected;
  },
  entry(value) {
    const index = parseNumber("entry", value);
    /**
     * Each server's commit index. The search visits events in order, so each entry is counted as committed only once.
     * @type {Map<string, number>}
     */
    const committed = new Map();
    return (run, seq) => {
      if (!ENTRY_KINDS.has(run.kind(seq))) return false;
      const event = run.event(seq);
      const [first, last] = entries(event, committed.get(event.node) ?? 0);
      if (event.kind === "commit") committed.set(event.node, last);
      return first <= index && index <= last;
    };
  },
};

/** @param {string} noun @param {string} value */
function parseNumber(noun, value) {
  if (!/^\d+$/.test(value)) throw new BadQuery(`The ${noun} must be a number, got “${value}”.`);
  return Number(value);
}

/** Look up a name, ignoring case. @param {string} noun @param {string} value @param {string[]} choices */
function lookUp(noun, value, choices) {
  const match = choices.find((name) => name.toLowerCase() === value);
  if (match === undefined) throw new BadQuery(`Unknown ${noun} “${value}”. Choose from ${choices.join(", ")}.`);
  return match;
}

/** The event kinds that involve a message. */
const MESSAGE_KINDS = new Set(["send", "deliver", "duplicate", "drop"]);

/** @param {TraceEvent} event an event that involves a message */
const message = ({ kind, fields }) => (kind === "drop" ? fields[0] : fields);

/** The event kinds that involve log entries. */
const ENTRY_KINDS = new Set([...MESSAGE_KINDS, "write", "commit", "apply"]);

/**
 * Return the first and last log index that an event involves. If it involves no entries, the first index is greater
 * than the last.
 * @param {TraceEvent} event @param {number} committed the server's previous commit index
 */
function entries(event, committed) {
  const { kind, fields } = event;
  if (kind === "apply") return [fields[0], fields[0]];
  if (kind === "commit") return [committed + 1, fields.index];
  const { entries = [], first_index, prev_index } = message(event);
  const first = first_index ?? prev_index + 1;
  return entries.length ? [first, first + entries.length - 1] : [1, 0];
}

/** Return the event's term, if it has one. @param {TraceEvent} event @returns {number | undefined} */
function term(event) {
  const payload = message(event);
  return payload?.term ?? payload?.hard?.term;
}

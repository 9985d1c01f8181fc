/**
 * Represents a server's log as an immutable value. Consecutive entries from the same term are stored as one part, so a
 * log with 100,000 entries takes only a few numbers.
 *
 * Raft guarantees that entries with the same index and term are identical. If a bug violates that guarantee,
 * `EntryVariants` assigns a number to each distinct entry.
 */

import { assignment, command, variableWrite } from "../trace/commands.js";

/** @typedef {{from: number, term: number, variant: number}} Part the entries from index `from` to the next part */
/**
 * Only the entries after `base` are known.
 * @typedef {{base: number, baseTerm: number, last: number, parts: readonly Part[]}} Log
 */
/** @typedef {{term: number, variant: number}} Place */

const MAX_ENTRIES = 1_000_000; // how many entries to remember before evicting the oldest
const MAX_WRITES = 20_000; // how many write commands to remember
const NOOP = 0; // entry kinds
const WRITE = 1;
export const CONFIG = 2;
const MAX_WRITE_DIGITS = 1000; // maximum length of a write to remember, in hex digits
const SEARCH_DEPTH = 30; // how many entries to search for the last write

/** @type {Log} */
export const EMPTY = Object.freeze({ base: 0, baseTerm: 0, last: 0, parts: Object.freeze([]) });

/**
 * Return a log whose entries up to `base` are unknown, as they are after a snapshot.
 * @param {number} base @param {number} baseTerm @returns {Log}
 */
export const startingAfter = (base, baseTerm) => ({ base, baseTerm, last: base, parts: [] });

/**
 * Return the term and variant at `index`, or null if the entry is unknown or past the end of the log.
 * @param {Log} log @param {number} index @returns {Place | null}
 */
export function at(log, index) {
  if (index > log.last || index <= log.base) return index === log.base ? { term: log.baseTerm, variant: 0 } : null;
  for (let i = log.parts.length - 1; i >= 0; i--) if (log.parts[i].from <= index) return log.parts[i];
  return null;
}

/** Return the log truncated after index `last`. @param {Log} log @param {number} last @returns {Log} */
export function upTo(log, last) {
  if (last >= log.last) return log;
  if (last < log.base) return EMPTY;
  return { ...log, last, parts: log.parts.filter((part) => part.from <= last) };
}

/**
 * Return the log with all entries from `first` onward replaced by `tail`.
 * @param {Log} log @param {number} first @param {readonly Place[]} tail @returns {Log}
 */
export function replaced(log, first, tail) {
  const prefix = upTo(log, first - 1);
  const parts = [...prefix.parts];
  tail.forEach(({ term, variant }, offset) => {
    const lastPart = parts[parts.length - 1];
    if (!lastPart || lastPart.term !== term || lastPart.variant !== variant)
      parts.push({ from: first + offset, term, variant });
  });
  const start =
    prefix.last < first - 1 ? { base: first - 1, baseTerm: 0 } : { base: prefix.base, baseTerm: prefix.baseTerm };
  return { ...start, last: first - 1 + tail.length, parts };
}

/**
 * Return whether two logs have the same entry at `index`. Unknown entries never match.
 * @param {Log} a @param {Log} b @param {number} index
 */
export function agree(a, b, index) {
  const [entryA, entryB] = [at(a, index), at(b, index)];
  return entryA !== null && entryB !== null && entryA.term === entryB.term && entryA.variant === entryB.variant;
}

/** Numbers the distinct entries that share an index and term, and remembers the most recent short writes. */
export class EntryVariants {
  /** Hex-encoded writes, keyed by index, term, and variant. @type {Map<string, string>} */
  #writes = new Map();
  /** Each variant's fingerprint, keyed by index and term. @type {Map<string, string[]>} */
  #entries = new Map();

  /**
   * Record an entry and return its variant number, which is 0 unless a bug produced conflicting entries.
   * @param {number} index @param {{term: number, kind: number, data: unknown}} entry
   */
  note(index, entry) {
    const key = `${index} ${entry.term}`;
    const digest = `${entry.kind} ${fingerprint(entry.data)}`;
    const variants = this.#entries.get(key);
    if (!variants?.includes(digest) && entry.kind === WRITE && String(entry.data).length <= MAX_WRITE_DIGITS) {
      this.#writes.set(`${key} ${variants?.length ?? 0}`, String(entry.data));
      if (this.#writes.size > MAX_WRITES) this.#writes.delete(this.#writes.keys().next().value ?? "");
    }
    if (!variants) {
      this.#entries.set(key, [digest]);
      if (this.#entries.size > MAX_ENTRIES) this.#entries.delete(this.#entries.keys().next().value ?? "");
      return 0;
    }
    const variant = variants.indexOf(digest);
    return variant >= 0 ? variant : variants.push(digest) - 1;
  }

  /**
   * Return an entry's write, such as "x = 5", or an empty string for any other entry.
   * @param {number} index @param {Place} place
   */
  text(index, { term, variant }) {
    return assignment(this.#writes.get(`${index} ${term} ${variant}`) ?? "");
  }

  /**
   * Return an entry's kind and what it writes, for display. Returns null if the entry is unknown.
   * @param {number} index @param {Place} place
   * @returns {import("../trace/commands.js").Write & {kind: "members" | "no-op" | "command"} | null}
   */
  describe(index, { term, variant }) {
    const digest = this.#entries.get(`${index} ${term}`)?.[variant];
    if (!digest) return null;
    const [kind, digits] = digest.split(" ").map(Number);
    if (kind === CONFIG) return { kind: "members", key: "", value: "peer list" };
    if (kind === NOOP) return { kind: "no-op", key: "", value: "new leader" };
    const data = this.#writes.get(`${index} ${term} ${variant}`);
    const other = () => ({ key: "", value: data ? command(data) : `${digits >> 1} bytes` });
    return { kind: "command", ...(variableWrite(data ?? "") ?? other()) };
  }

  /**
   * Return the last write to a variable that a server applied, or null if it's unknown.
   * @param {Log} log @param {number} applied
   */
  lastWrite(log, applied) {
    for (let index = applied; index > Math.max(log.base, applied - SEARCH_DEPTH); index--) {
      const place = at(log, index); // a trace may record applied entries but not the log
      const write = place && variableWrite(this.#writes.get(`${index} ${place.term} ${place.variant}`) ?? "");
      if (write) return write;
    }
    return null;
  }

  /** Return the last short write that a server applied, such as "x = 5". @param {Log} log @param {number} applied */
  value(log, applied) {
    for (let index = applied; index > Math.max(log.base, applied - SEARCH_DEPTH); index--) {
      const place = at(log, index);
      const text = place && this.text(index, place);
      if (text) return text;
    }
    return "";
  }
}

/** @param {unknown} data */
function fingerprint(data) {
  const text = typeof data === "string" ? data : JSON.stringify(data);
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return `${text.length} ${hash >>> 0}`;
}

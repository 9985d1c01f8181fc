/**
 * Describes each trace event in one sentence, exactly as `raftsim explain` does. See raftsim/trace/sentences.py for the
 * templates and their syntax.
 */

import { command } from "./commands.js";
import { FIELD, WORDS } from "./event_words.js";

/** @typedef {import("./names.js").Names} Names */
/** @typedef {import("./trace_format.js").TraceEvent} TraceEvent */

/**
 * Describe an event in a sentence that starts with the server's name.
 * @param {TraceEvent} event @param {Names} names
 */
export function sentence({ node, kind, fields }, names) {
  const isSender = kind === "drop" && names.of(fields[0].src) === node;
  return printable(`${node ? `${node} ` : ""}${phrase("event", isSender ? "drop by sender" : kind, fields, names)}`);
}

/**
 * Replace invisible characters, some of which could reverse the direction of the text that follows.
 * @param {string} text
 */
export const printable = (text) => text.replace(/(?! )[\p{C}\p{Z}]/gu, "\ufffd");

/** Describe a message as a noun phrase. @param {any} message @param {Names} names */
export const messageText = (message, names) => phrase("message", message.type, message, names);

/** Describe why a message was dropped. @param {string} reason */
export const lossText = (reason) => WORDS.loss[reason] ?? reason;

/** Describe a disk fault, such as "is 50x slower". @param {readonly string[]} words the fields of a `fault` event */
export const diskText = (words) => phrase("disk", words[2], words);

/**
 * Describe a membership change, such as "promote n4 and remove n1, n2".
 * @param {[op: string, server: string][]} steps @param {Names} names
 */
export function stepsText(steps, names) {
  const parts = Object.keys(WORDS.step).flatMap((op) => {
    const servers = steps.filter((step) => step[0] === op).map((step) => step[1]);
    return servers.length ? [phrase("step", op, servers, names)] : [];
  });
  return parts.join(" and ");
}

/** Describe how the quorum changes. @param {{before: number, after: number}} voters the old and new number of voters */
export function quorumChange(voters) {
  const [before, after] = [voters.before, voters.after].map((count) => `${(count >> 1) + 1} of ${count}`);
  return phrase("quorum", before === after ? "same" : "changed", { before, after });
}

/** Explain why a membership request didn't succeed. @param {any} outcome @param {Names} names */
export function failureText({ reason, detail }, names) {
  const ids = detail?.rolled_back?.missing_voters;
  if (Array.isArray(ids))
    return phrase(
      "failure",
      "rolled back",
      { ...detail.rolled_back, missing: ids.filter((id) => typeof id === "string") },
      names,
    );
  const named = typeof detail === "string" ? detail.replace(/[^ ,]+/g, (word) => names.of(word)) : "";
  return phrase("failure", reason, { detail: named }, names);
}

/** Explain an event that has no recorded cause. @param {TraceEvent} event */
export const root = ({ kind }) => WORDS.root[kind] ?? WORDS.root.other;

/**
 * Fill in the template for `key` using the fields of `value`. If there's no such template, return the key.
 * @param {string} table @param {string} key @param {any} [value] @param {Names} [names]
 */
export function phrase(table, key, value, names) {
  return Object.hasOwn(WORDS[table], key) ? fillTemplate(WORDS[table][key], value, names) : key;
}

/** @param {string} template @param {any} value @param {Names} [names] @returns {string} */
function fillTemplate(template, value, names) {
  return template.replace(FIELD, (_, path, expected, form, yes, no = "") => {
    let part = value;
    for (const key of path.split(".").filter(Boolean)) part = part?.[key];
    if (yes !== undefined)
      return fillTemplate((expected ? part === expected : !isEmpty(part)) ? yes : no, value, names);
    return form ? FORMS[form](part, names) : String(part ?? "");
  });
}

/** @param {any} value */
const isEmpty = (value) => !value || value.length === 0;

/** @param {unknown} value */
const word = (value) => (typeof value === "string" ? value : JSON.stringify(value));

/** Return the index that precedes the first of these entries. @param {any} fields */
const indexBefore = ({ prev_index, base_index, first_index }) => prev_index ?? base_index ?? first_index - 1;

/** @type {Record<string, (value: any, names: any) => string>} */
const FORMS = {
  command: (data) => (typeof data === "string" ? command(data) : "unknown data"),
  content: (entry, names) => phrase("content", `kind ${entry.kind}`, entry, names),
  count: (items) => String(items.length),
  disk: diskText,
  failure: failureText,
  fault(words, names) {
    const rename = (/** @type {string} */ word) => word.replace(/[^ ]+/g, (id) => names.of(id)).replace(/\.0$/, "");
    const [verb, ...others] = words.map(rename);
    if (verb === "cuts")
      return cutsText(
        others.map((/** @type {string} */ link) => link.split(" ")),
        names,
      );
    return Object.hasOwn(WORDS.fault, verb)
      ? phrase("fault", verb, [verb, ...others], names)
      : [verb, ...others].join(" ");
  },
  first: (fields) => String(indexBefore(fields) + 1),
  last: (fields) => String(indexBefore(fields) + fields.entries.length),
  list: (words) => words.replaceAll(" ", ", "),
  loss: lossText,
  members: (words) => words.slice(2).join(", "),
  message: messageText,
  quorum: quorumChange,
  refusal: (reason) => phrase("refusal", reason),
  refusals: (refusals, names) =>
    Object.entries(refusals)
      .map(([voter, reason]) => `${names.of(voter)} ${phrase("refusal", reason)}`)
      .join(", "),
  request({ type, ...others }, names) {
    if (Object.hasOwn(WORDS.request, type)) return phrase("request", type, others, names);
    const present = Object.entries(others).filter(
      ([, value]) => value !== null && /** @type {any} */ (value).length !== 0,
    );
    return `${type}${present.length ? ": " : ""}${present.map(([key, value]) => `${key} ${word(value)}`).join(", ")}`;
  },
  role: (change, names) => phrase("role", change.role, change, names),
  server: (id, names) => names.of(id),
  servers: (ids, names) => names.all(ids),
  steps: stepsText,
  words: (words) => words.map(word).join(" "),
  write(write, names) {
    const parts = Object.keys(WORDS.write).filter((part) => !isEmpty(write[part]));
    return parts.map((part) => phrase("write", part, write, names)).join("; ") || "no changes";
  },
};

/**
 * Describe which servers these cut links separate. If they don't form a clean partition, just count the links.
 * @param {string[][]} cuts @param {Names} names
 */
function cutsText(cuts, names) {
  /** @type {Map<string, Set<string>>} */
  const unreachable = new Map();
  for (const [src, dst] of cuts) unreachable.set(src, (unreachable.get(src) ?? new Set()).add(dst));
  const isSame = (/** @type {Iterable<string>} */ a, /** @type {Iterable<string>} */ b) =>
    String([...a].sort()) === String([...b].sort());
  const sources = [...unreachable.keys()];
  const peers = (/** @type {string} */ name) => unreachable.get(name) ?? [];
  const firstSide = sources.filter((name) => isSame(peers(name), peers(sources[0])));
  const secondSide = sources.filter((name) => !firstSide.includes(name));
  const isPartition =
    firstSide.every((name) => isSame(peers(name), secondSide)) &&
    secondSide.every((name) => isSame(peers(name), firstSide));
  if (!secondSide.length || !isPartition) return phrase("cuts", "links", cuts.length, names);
  const [few, many] = firstSide.length <= secondSide.length ? [firstSide, secondSide] : [secondSide, firstSide];
  return phrase("cuts", "apart", { few, others: sources.length === names.ids.size ? null : many }, names);
}

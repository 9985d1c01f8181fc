/** Pure functions that find the in-flight messages a user can intercept and describe held messages. */

/** @typedef {import("../cluster/cluster_state.js").InFlight} InFlight */
/** @typedef {import("../page/server_requests.js").Holds} Holds */

/** Relayed requests and handshakes aren't listed, because they travel over connections, which can't be held. */
const CATCHABLE_TYPES = new Set([
  "Vote",
  "VoteReply",
  "Append",
  "AppendReply",
  "Install",
  "InstallReply",
  "TimeoutNow",
]);
// Maximum length of a field used to identify a message. Longer fields, such as snapshot chunks, aren't needed.
const MAX_FIELD_LENGTH = 100;

/** Each message kind's scenario keyword and label. @type {readonly (readonly [string, string])[]} */
export const KINDS = [
  ["", "all messages"],
  ["heartbeat", "heartbeats"],
  ["append", "entries"],
  ["append-reply", "append replies"],
  ["pre-vote", "pre-votes"],
  ["vote", "vote requests"],
  ["vote-reply", "votes"],
  ["install", "snapshots"],
  ["timeout-now", "TimeoutNow"],
];

/**
 * Return the in-flight messages that aren't already held, oldest first.
 * @param {Iterable<InFlight>} inFlight @param {Holds} holds
 */
export function catchable(inFlight, holds) {
  const held = Object.values(holds).flatMap((hold) => hold.catch ?? []);
  const isHeld = (/** @type {any} */ message) =>
    held.some((caught) => Object.entries(caught).every(([key, value]) => message[key] === value));
  return [...inFlight].filter(({ message }) => CATCHABLE_TYPES.has(message.type) && !isHeld(message));
}

/**
 * Return a message's short, exactly representable fields, which the backend uses to find it.
 * @param {any} message
 */
export const shortFields = (message) =>
  Object.fromEntries(Object.entries(message).filter(([, value]) => isShort(value)));

/** @param {unknown} value */
function isShort(value) {
  if (typeof value === "string") return value.length <= MAX_FIELD_LENGTH;
  return typeof value === "boolean" || Number.isSafeInteger(value);
}

/** Describe a hold. @param {any} hold */
export function holdText({ kind = "", from, to }) {
  const endpoints = [from && `from ${from}`, to && `to ${to}`].filter(Boolean);
  return [kind || "all messages", ...endpoints].join(" ");
}

/** Classifies messages by letter, and defines their labels in the diagram. */

/** Return the letter for a message's kind. A reply has the same letter as its request. @param {any} message */
export function messageLetter(message) {
  if (message.type === "Append" && !message.entries.length) return HEARTBEAT;
  const letter = LETTERS[message.type] ?? "•";
  return message.pre ? letter.toLowerCase() : letter;
}

/** Return a message's label, such as "vote?" or "yes". @param {any} message */
export function messageLabel({ type, pre, granted, ok, entries }) {
  if (type === "Vote") return pre ? "pre-vote?" : "vote?";
  if (type === "VoteReply") return granted ? "yes" : "no";
  if (type === "Append") return entries.length > 1 ? "entries" : "entry";
  if (type === "AppendReply") return ok ? "ok" : "no";
  return Object.hasOwn(LABELS, type) ? LABELS[type] : "•";
}

export const HEARTBEAT = "♥";

/** @type {Record<string, string>} */
const LETTERS = {
  Vote: "V",
  VoteReply: "V",
  Append: "A",
  AppendReply: "A",
  Install: "S",
  InstallReply: "S",
  TimeoutNow: "T",
  Relay: "R",
  RelayReply: "R",
  Packet: "C",
};

/** @type {Record<string, string>} */
const LABELS = {
  Install: "snapshot",
  InstallReply: "ok",
  TimeoutNow: "take over",
  Relay: "request",
  RelayReply: "response",
  Packet: "client",
};

/** The name of each letter's messages. @type {readonly (readonly [string, string])[]} */
export const LETTER_NAMES = [
  ["V", "vote"],
  ["v", "pre-vote"],
  ["A", "entries"],
  [HEARTBEAT, "heartbeat"],
  ["S", "snapshot"],
  ["T", "request to start an election immediately"],
  ["R", "forwarded client request"],
  ["C", "client connection"],
  ["•", "other messages"],
];

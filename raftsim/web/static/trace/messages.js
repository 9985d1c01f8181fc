/** Defines the letters that represent messages in diagrams. */

/** @typedef {{letter: string, reply: boolean, result: "" | "+" | "−"}} Glyph */

/**
 * Return a message's symbol. Replies are drawn hollow, with + for yes and − for no.
 * @param {any} message @returns {Glyph}
 */
export function glyph(message) {
  const baseLetter = LETTERS[message.type] ?? "•";
  const letter =
    message.type === "Append" && !message.entries.length
      ? HEARTBEAT
      : message.pre
        ? baseLetter.toLowerCase()
        : baseLetter;
  const accepted = message.granted ?? message.ok ?? message.done;
  return { letter, reply: message.type.endsWith("Reply"), result: accepted === undefined ? "" : accepted ? "+" : "−" };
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

/** The meaning of each letter. @type {readonly (readonly [string, string])[]} */
export const LEGEND = [
  ["V", "vote"],
  ["v", "pre-vote"],
  ["A", "entries"],
  [HEARTBEAT, "heartbeat: shown as a small dot, or as one pulse per second"],
  ["S", "snapshot"],
  ["T", "request to start an election immediately"],
  ["R", "forwarded client request"],
  ["C", "client connection"],
  ["•", "other messages"],
];

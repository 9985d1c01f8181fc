/** Explains Raft terminology the first time it appears. */

/** Keyed by term. A key matches any word that starts with it. @type {Record<string, string>} */
export const TERMS = {
  term: "Each election has a number, called its term. A term has at most one leader.",
  "pre-vote":
    "A pre-vote asks “Would you vote for me?” It doesn't start a new term, so an isolated server can't disrupt the cluster.",
  quorum: "A quorum is a majority of the voters. Any two quorums have at least one server in common.",
  entry: "Every server keeps a copy of the log, which is a numbered list of entries. Each write adds one entry.",
  commit: "An entry is committed once a majority has it on disk. Every future leader is guaranteed to have it.",
  heartbeat:
    "A heartbeat is an empty message from the leader. Followers don't start elections while heartbeats keep arriving.",
  down: "A server that's down keeps what it had saved to disk. It remains a member until it's removed.",
  configuration: "The configuration lists the cluster's members. It's stored as an entry in the log.",
  "non-voter": "A non-voter receives all entries but can't vote.",
  snapshot: "A snapshot captures the state as of one log entry. It replaces all entries up to that point.",
};

/**
 * For each text, return the explanations of the terms that haven't appeared in an earlier text.
 * @param {readonly string[]} texts in reading order
 */
export function explanations(texts) {
  const explained = new Set();
  return texts.map((text) => {
    const isNew = (/** @type {string} */ word) =>
      !explained.has(word) && new RegExp(`(?<!steps |stepped )\\b${word}`, "i").test(text);
    const words = Object.keys(TERMS).filter(isNew);
    for (const word of words) explained.add(word);
    return words.map((word) => TERMS[word]).join(" ");
  });
}

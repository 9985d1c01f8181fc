/** Explains Raft terminology the first time it appears. */

/** Keyed by term. A key matches any word that starts with it. @type {Record<string, string>} */
const TERMS = {
  term: "Elections are numbered. The number is the term, and each term has at most one leader.",
  "pre-vote":
    "A pre-vote asks: would you vote for me? It begins no term, so a server that was cut off disturbs nobody.",
  quorum: "A quorum is a majority of the voters. Two quorums always have a server in common.",
  committed: "An entry is committed when a majority has it on disk. No later leader can lose it.",
  heartbeat: "A heartbeat is an empty message of the leader. While it arrives, nobody asks for votes.",
  configuration: "The configuration lists the members of the cluster. It is an entry of the log.",
  "non-voter": "A non-voter gets all entries, but has no vote.",
  snapshot: "A snapshot is the state after one entry. It replaces all entries up to there.",
};

/**
 * For each text, return the explanations of the terms that haven't appeared in an earlier text.
 * @param {readonly string[]} texts in reading order
 */
export function explanations(texts) {
  const known = new Set();
  return texts.map((text) => {
    const isNew = (/** @type {string} */ word) => !known.has(word) && new RegExp(`\\b${word}`, "i").test(text);
    const words = Object.keys(TERMS).filter(isNew);
    for (const word of words) known.add(word);
    return words.map((word) => TERMS[word]).join(" ");
  });
}

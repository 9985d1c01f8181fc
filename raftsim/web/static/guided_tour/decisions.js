/**
 * Exercises in which the user makes a decision as one of the servers.
 *
 * After a wrong choice, the same steps run with a mutant that makes that choice, until a value that was promised to a
 * client is lost. The scenarios are in raftsim/web/tour.
 */

import { stop, stopsOf } from "./stops.js";

/** @typedef {import("./stops.js").Lesson} Lesson */
/**
 * `correct` is the index of the correct choice, and `explanation` says why it's correct. `mutant` is the mutant that
 * makes the other choice, and `consequence` describes the damage that it does.
 * @typedef {{choices: string[], correct: number, explanation: string, mutant: string, consequence: string}} Decision
 */

/** @param {string} name @param {string} title @param {Decision} decision @returns {Lesson} */
const lesson = (name, title, decision) => ({
  name,
  title,
  run: `decide-${name}`,
  decision,
  stops(run) {
    const all = stopsOf(run);
    const [question, ...later] = all.slice(all.findIndex(({ isQuestion }) => isQuestion));
    const prompt = { ...question, choices: decision.choices };
    const { seq, text } = later[later.length - 1];
    if (!run.header.mutant)
      return [prompt, stop(seq, `Correct! ${decision.explanation} Later, a client reads x, and ${text}`)];
    return [prompt, ...later.slice(0, -1), stop(seq, `${text} ${decision.consequence}`, { retryLabel: "Try again" })];
  },
});

export const DECISIONS = [
  lesson("vote", "Would you vote?", {
    choices: ["Vote", "Reject"],
    correct: 1,
    explanation: "Your log is more up to date. A leader that's missing your entries would overwrite them.",
    mutant: "any-log-gets-the-vote",
    consequence:
      "The value 5 is gone, even though a client was told that it had been saved. Your vote let n3 overwrite it.",
  }),
  lesson("append", "Keep or delete?", {
    choices: ["Keep it", "Delete it"],
    correct: 0,
    explanation: "Nothing in the message conflicts with your log, and the leader counted your copy toward a majority.",
    mutant: "any-append-cuts",
    consequence: `The value 5 is gone, even though a client was told that it had been saved. Yours was the only copy on a
      running server.`,
  }),
  lesson("commit", "Is it committed?", {
    choices: ["Commit it", "Wait"],
    correct: 1,
    explanation: `An older entry isn't safe until a majority also has an entry from your own term. You crash and n5
      overwrites x = 5, but no client ever saw that value.`,
    mutant: "commit-prior-term",
    consequence: "The value 5 is gone, even though you told a client that it was committed.",
  }),
];

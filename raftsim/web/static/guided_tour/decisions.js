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
 * @typedef {{choices: string[], right: number, why: string, mutant: string, lost: string}} Decision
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
    const asked = { ...question, choices: decision.choices };
    const { seq, text } = later[later.length - 1];
    if (!run.header.mutant) return [asked, stop(seq, `Right. ${decision.why} In the end, ${text}`)];
    return [asked, ...later.slice(0, -1), stop(seq, `${text} ${decision.lost}`, { again: "Decide again" })];
  },
});

export const DECISIONS = [
  lesson("vote", "Would you vote?", {
    choices: ["Vote", "Refuse"],
    right: 1,
    why: "Your log is newer. A leader without your entries would throw them away.",
    mutant: "any-log-gets-the-vote",
    lost: "The value 5 is gone, although a client got an ok for it. Your vote has destroyed it.",
  }),
  lesson("append", "Keep or cut?", {
    choices: ["Keep it", "Cut it off"],
    right: 0,
    why: "The message contradicts nothing in your log, and the leader has counted your copy for a majority.",
    mutant: "any-append-cuts",
    lost: "The value 5 is gone, although a client got an ok for it. You had the only copy on a server that runs.",
  }),
  lesson("commit", "Is it committed?", {
    choices: ["Commit it", "Wait"],
    right: 1,
    why: `Only an entry of your own term on a majority makes it safe. You die, and n5 overwrites x = 5, but no client
      has seen that value.`,
    mutant: "commit-prior-term",
    lost: "The value 5 is gone, although you showed it to a client as committed.",
  }),
];

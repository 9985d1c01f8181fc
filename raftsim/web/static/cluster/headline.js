/**
 * The state of a cluster in one short sentence. `raftsim why` starts with the same sentence (`headline` in `ops/why/`),
 * with one exception. Only the web UI says "No new leader yet", for a leader that is cut off and has no successor: it
 * reads the network faults from the trace, and `raftsim why` can't see them.
 */

import { newestConfig } from "./quorum.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("../trace/names.js").Names} Names */
/** `health`: `good`; `weak`: it works, or will soon; `bad`: it cannot work. */
/** @typedef {{text: string, health: "good" | "weak" | "bad"}} Headline */

/** @param {State} state @param {Names} names @returns {Headline} */
export function headline(state, names) {
  const { servers } = state;
  const leaders = [...servers].filter(([, { up, paused, role }]) => up && !paused && role === "leader");
  leaders.sort(([, one], [, other]) => other.term - one.term);
  const { leader, answering, needed, voters, count } = counted(state, names, leaders[0]?.[0]);
  const deposed = leader ? leaders.find(([name]) => !reaches(state, leader, name)) : leaders[0];
  if (deposed && answering >= needed) {
    const [name, { term }] = deposed;
    const lead = leader ? "Two leaders" : "No new leader yet";
    return { text: `${lead}: ${name} (term ${term}) is cut off and does not know it`, health: "weak" };
  }
  if (answering < needed) {
    const lead = leader ? `${leader} leads without a majority` : "No leader";
    return { text: `${lead}: ${count}, ${needed} needed`, health: "bad" };
  }
  if (!leader) return { text: `No leader yet, ${count}`, health: "weak" };
  return { text: `${leader} leads, ${count}`, health: answering < voters ? "weak" : "good" };
}

/**
 * Counts the voters that the leader reaches, and itself. Without a leader, or if it is cut off from a majority that will
 * elect another one, the largest number that one voter reaches.
 * @param {State} state @param {Names} names @param {string} [newest] the newest leader
 */
function counted(state, names, newest) {
  const config = newestConfig([...state.servers.values()]);
  const ids = config?.voters ?? [...names.ids.values()];
  const voters = ids.map((/** @type {string} */ id) => names.of(id));
  const running = voters.filter((/** @type {string} */ name) => state.servers.get(name)?.up);
  const awake = running.filter((/** @type {string} */ name) => !state.servers.get(name)?.paused);
  const heard = (/** @type {string} */ by) =>
    awake.filter((/** @type {string} */ name) => reaches(state, by, name)).length;
  const needed = (voters.length >> 1) + 1;
  const most = Math.max(0, ...awake.map(heard));
  const leader = newest && (heard(newest) >= needed || most < needed) ? newest : undefined;
  const answering = leader ? heard(leader) : most;
  const verb = answering === running.length ? "run" : "answer";
  const noun = config?.learners.length ? " voters" : "";
  const count = `${answering} of ${voters.length}${noun} ${verb}${answering === 1 ? "s" : ""}`;
  return { leader, answering, needed, voters: voters.length, count };
}

/** Whether messages pass in both directions. @param {State} state @param {string} one @param {string} other */
const reaches = ({ cuts }, one, other) => !cuts.has(`${one} ${other}`) && !cuts.has(`${other} ${one}`);

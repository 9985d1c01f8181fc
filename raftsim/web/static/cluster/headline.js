/**
 * Summarizes the cluster's status in one short line.
 *
 * `raftsim why` distinguishes the same cases (see `headline` in `ops/why/`), with one exception. Only the web UI
 * reports "No new leader yet" when the leader is isolated and has no successor. The UI reads network faults from the
 * trace, whereas `raftsim why` can't see them.
 */

import { newestConfig } from "./quorum.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("../trace/names.js").Names} Names */
/** `health` is `good`, `weak` if the cluster is degraded or about to recover, or `bad` if it can't make progress. */
/** @typedef {{text: string, health: "good" | "weak" | "bad"}} Headline */

/** @param {State} state @param {Names} names @returns {Headline} */
export function headline(state, names) {
  const { servers } = state;
  const leaders = [...servers].filter(([, { up, paused, role }]) => up && !paused && role === "leader");
  leaders.sort(([, a], [, b]) => b.term - a.term);
  const { leader, answering, needed, voters, count } = countVoters(state, names, leaders[0]?.[0]);
  const deposed = leader ? leaders.find(([name]) => !reaches(state, leader, name)) : leaders[0];
  if (deposed && answering >= needed) {
    const [name, { term }] = deposed;
    const summary = leader ? "Two leaders" : "No new leader yet";
    return { text: `${summary}: ${name} (term ${term}) is isolated but doesn't know it`, health: "weak" };
  }
  if (answering < needed) {
    const summary = leader ? `Leader ${leader} has no quorum` : "No leader: quorum lost";
    return { text: `${summary} (${count}, ${needed} required)`, health: "bad" };
  }
  if (!leader) return { text: `No leader yet (${count})`, health: "weak" };
  return { text: `Leader: ${leader} (${count})`, health: answering < voters ? "weak" : "good" };
}

/**
 * Count the voters that the leader can reach, including itself.
 *
 * If there's no leader, or the leader is isolated from a majority that will elect a new one, use the highest count that
 * any voter can reach instead.
 * @param {State} state @param {Names} names @param {string} [newest] the leader with the highest term
 */
function countVoters(state, names, newest) {
  const config = newestConfig([...state.servers.values()]);
  const ids = config?.voters ?? [...names.ids.values()];
  const voters = ids.map((/** @type {string} */ id) => names.of(id));
  const running = voters.filter((/** @type {string} */ name) => state.servers.get(name)?.up);
  const unpaused = running.filter((/** @type {string} */ name) => !state.servers.get(name)?.paused);
  const countReachable = (/** @type {string} */ from) =>
    unpaused.filter((/** @type {string} */ name) => reaches(state, from, name)).length;
  const needed = (voters.length >> 1) + 1;
  const highestCount = Math.max(0, ...unpaused.map(countReachable));
  const leader = newest && (countReachable(newest) >= needed || highestCount < needed) ? newest : undefined;
  const answering = leader ? countReachable(leader) : highestCount;
  const status = answering === running.length ? "up" : "reachable";
  const noun = config?.learners.length ? "voters" : "servers";
  const count = `${answering}/${voters.length} ${noun} ${status}`;
  return { leader, answering, needed, voters: voters.length, count };
}

/** Return whether messages can travel in both directions. @param {State} state @param {string} a @param {string} b */
const reaches = ({ cuts }, a, b) => !cuts.has(`${a} ${b}`) && !cuts.has(`${b} ${a}`);

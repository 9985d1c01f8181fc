/**
 * Describes a moment of a recorded run from its events alone.
 *
 * A running cluster's present gets the backend's verdict instead (see `run/live_verdict.js`). A trace can be opened
 * without a backend, so tests/web/test_past_status.py checks that the two agree.
 */

import { activeFaults } from "./active_faults.js";
import { majority, newestConfig } from "./quorum.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("../trace/names.js").Names} Names */
/**
 * `health` is `good`, `weak` if the cluster is degraded or about to recover, or `bad` if it can't make progress.
 * `tolerance` is the number of further failures that the quorum survives. It's negative without a quorum, and null if
 * it's unknown.
 * @typedef {{text: string, health: "good" | "weak" | "bad" | "unknown", tolerance: number | null}} Status
 */

/** @param {State} state @param {Names} names @returns {Status & {leader?: string}} */
export function pastStatus(state, names) {
  const leaders = [...state.servers].filter(([, { up, paused, role }]) => up && !paused && role === "leader");
  leaders.sort(([, a], [, b]) => b.term - a.term);
  const { leader, spare, isKnown, isComplete, needed, count } = countVoters(state, names, leaders[0]?.[0]);
  /** @type {(text: string, health: Status["health"]) => Status & {leader?: string}} */
  const status = (text, health) => ({ text, health, tolerance: isKnown ? Math.max(-1, spare) : null, leader });
  if (spare < 0) {
    const summary = leader ? `Leader ${leader} has no quorum` : "No leader: quorum lost";
    return status(`${summary} (${count}, ${needed} required)`, "bad");
  }
  const deposed = leader ? leaders.find(([name]) => !reaches(state, leader, name)) : leaders[0];
  if (deposed) {
    const [name, { term }] = deposed;
    const summary = leader ? "Two leaders" : "No new leader yet";
    return status(`${summary}: ${name} (term ${term}) is isolated but doesn't know it`, "weak");
  }
  if (!leader) return status(`No leader yet (${count})`, "weak");
  return status(`Leader: ${leader} (${count})`, isComplete ? "good" : "weak");
}

/**
 * Count the working voters that the leader can reach, including itself. `spare` is how many of them a quorum can lose.
 *
 * If there's no leader, or the leader is isolated from a majority that will elect a new one, count from the voter that
 * reaches the most instead.
 * @param {State} state @param {Names} names @param {string} [newest] the leader with the highest term
 */
function countVoters(state, names, newest) {
  const config = newestConfig([...state.servers.values()]);
  const toNames = (/** @type {string[]} */ ids) => ids.map((id) => names.of(id));
  const voters = toNames(config?.voters ?? [...names.ids.values()]);
  const halves = config?.outgoing.length ? [voters, toNames(config.outgoing)] : [voters];
  const running = halves.flat().filter((name) => state.servers.get(name)?.up);
  const unpaused = running.filter((name) => !state.servers.get(name)?.paused);
  const working = unpaused.filter((name) => !hasStalledDisk(state, name) && !hasLostVote(state, names, config, name));
  const reached = (/** @type {string} */ from, /** @type {string[]} */ half) =>
    half.filter((name) => working.includes(name) && reaches(state, from, name)).length;
  const spareFrom = (/** @type {string} */ from) =>
    Math.min(...halves.map((half) => reached(from, half) - majority(half)));
  const [best = ""] = working.toSorted((a, b) => spareFrom(b) - spareFrom(a));
  const leader = newest && (spareFrom(newest) >= 0 || spareFrom(best) < 0) ? newest : undefined;
  const answering = reached(leader ?? best, voters);
  const isAmong = (/** @type {string[]} */ group) => voters.filter((name) => group.includes(name)).length;
  const status = answering === isAmong(running) ? "up" : isAmong(working) < isAmong(unpaused) ? "working" : "reachable";
  return {
    leader,
    spare: spareFrom(leader ?? best),
    isKnown: !!config,
    isComplete: answering === voters.length,
    needed: majority(voters),
    count: `${answering}/${voters.length} ${config?.learners.length ? "voters" : "servers"} ${status}`,
  };
}

/** A stalled disk can't make anything durable. @param {State} state @param {string} name */
const hasStalledDisk = ({ faults, time }, name) =>
  activeFaults(faults, time).some(({ target }) => String(target) === String(["disk", name, "stall"]));

/**
 * A wiped voter can't vote while the configuration lists its old disk.
 * @param {State} state @param {Names} names @param {any} config @param {string} name
 */
function hasLostVote({ servers }, names, config, name) {
  const own = servers.get(name)?.incarnation ?? null;
  const listed = config?.servers?.find((/** @type {any} */ member) => member.id === names.ids.get(name));
  return own !== null && own !== (listed?.incarnation ?? own);
}

/** Return whether messages can travel in both directions. @param {State} state @param {string} a @param {string} b */
const reaches = ({ cuts }, a, b) => !cuts.has(`${a} ${b}`) && !cuts.has(`${b} ${a}`);

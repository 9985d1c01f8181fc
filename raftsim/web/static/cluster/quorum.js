/** Describes the quorum: who the voters are, how many votes are required, and how many failures are tolerated. */

import { count } from "../page/number_format.js";
import { activeFaults } from "./active_faults.js";
import { agree, at, EMPTY } from "./log.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("./cluster_state.js").Server} Server */
/** @typedef {import("../trace/names.js").Names} Names */

const MAX_LISTED = 7; // maximum number of servers to list by name; longer lists are shown as a count
const MAX_LISTED_LENGTH = 40; // maximum total length of the listed names

/**
 * Return the most recently appended configuration that a server is using. Running servers take precedence over dead
 * ones.
 * @param {Server[]} servers
 */
export function newestConfig(servers) {
  const configured = servers.filter((server) => server.config);
  const term = (/** @type {Server} */ server) => at(server.log, server.configIndex)?.term ?? 0;
  configured.sort((a, b) => Number(b.up) - Number(a.up) || term(b) - term(a) || b.configIndex - a.configIndex);
  return configured[0]?.config ?? null;
}

/** @param {any} config the active configuration @param {State} state @param {Names} names */
export function quorumText({ voters, outgoing, learners }, state, names) {
  const toNames = (/** @type {string[]} */ ids) => ids.map((id) => names.of(id)).sort();
  const halves = [voters, outgoing].filter((half) => half.length).map(toNames);
  const list = (/** @type {string[]} */ half) =>
    half.length > MAX_LISTED || half.join("").length > MAX_LISTED_LENGTH
      ? count(half.length, "server")
      : half.join(", ");
  const required = halves.map((half) => `${majority(half)} of ${list(half)}`).join(", and ");
  const tolerated = failuresTolerated(halves, state);
  const tolerance =
    tolerated < 0
      ? "Too few voters can reach each other to commit anything"
      : tolerated
        ? `Tolerates ${tolerated} failure${tolerated > 1 ? "s" : ""}`
        : "No fault tolerance";
  const nonVoters = `Non-voter${learners.length > 1 ? "s" : ""}: ${list(toNames(learners))}.`;
  const label = outgoing.length ? "Quorum during the membership change" : "Quorum";
  return `${label}: ${required}. ${tolerance}.${learners.length ? ` ${nonVoters}` : ""}`;
}

/**
 * Return how many more failures the cluster can tolerate. The result is negative if there's no quorum.
 * @param {{voters: string[], outgoing: string[]}} config @param {State} state @param {Names} names
 */
export function faultTolerance({ voters, outgoing }, state, names) {
  const halves = [voters, outgoing].filter((half) => half.length).map((half) => half.map((id) => names.of(id)));
  return failuresTolerated(halves, state);
}

/**
 * During a membership change, describe how many old and new voters have the leader's latest entry on disk.
 *
 * Returns one line for each group, or an empty list if no change is in progress.
 * @param {Server[]} servers @param {State} state @param {Names} names
 */
export function quorumParts(servers, state, names) {
  const config = newestConfig(servers);
  const leader = servers.find(({ up, role }) => up && role === "leader");
  if (!config?.outgoing.length || !leader) return [];
  const { last } = leader.log;
  const describe = (/** @type {string} */ label, /** @type {string[]} */ ids) => {
    const voters = ids.map((id) => names.of(id)).sort();
    const replicated = voters.filter((name) => agree(state.servers.get(name)?.disk ?? EMPTY, leader.log, last));
    return `${label}: entry ${last} is on ${replicated.length} of ${voters.join(", ")} (needs ${majority(ids)})`;
  };
  return [describe("Old members", config.outgoing), describe("New members", config.voters)];
}

/**
 * Describe a candidate's votes, such as "2 votes, needs 3". Returns an empty string for other servers.
 * @param {Server} server
 */
export function votesText({ up, role, votes, config }) {
  if (!up || !role.endsWith("candidate")) return "";
  const total = votes.length + 1; // including its own vote
  const kind = role === "pre-candidate" ? "pre-vote" : "vote";
  return `${total} ${kind}${total > 1 ? "s" : ""}${config ? `, needs ${majority(config.voters)}` : ""}`;
}

/** @param {string[]} voters */
const majority = (voters) => (voters.length >> 1) + 1;

/**
 * Return how many more failures the cluster can tolerate, as seen from the best-connected voter. The result is negative
 * if there's no quorum.
 * @param {string[][]} halves @param {State} state
 */
function failuresTolerated(halves, { servers, cuts, faults, time }) {
  const stalls = activeFaults(faults, time).filter(({ target }) => target[0] === "disk" && target[2] === "stall");
  const stalled = new Set(stalls.map(({ target }) => target[1])); // a stalled disk can't make anything durable
  const up = [...servers]
    .filter(([name, server]) => server.up && !server.paused && !stalled.has(name))
    .map(([name]) => name);
  const isConnected = (/** @type {string} */ a, /** @type {string} */ b) =>
    !cuts.has(`${a} ${b}`) && !cuts.has(`${b} ${a}`);
  const voters = up.filter((name) => halves.flat().includes(name));
  const margins = voters.map((server) =>
    Math.min(
      ...halves.map(
        (half) => half.filter((name) => voters.includes(name) && isConnected(server, name)).length - majority(half),
      ),
    ),
  );
  return Math.max(-1, ...margins);
}

/** Describes the quorum: who the voters are, how many votes are required, and how many failures are tolerated. */

import { activeFaults } from "./active_faults.js";
import { agree, at, EMPTY } from "./log.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("./cluster_state.js").Server} Server */
/** @typedef {import("../trace/names.js").Names} Names */

const MANY = 7; // longer lists of servers are shown as a count

/**
 * Return the most recently appended configuration that a server is using. Running servers take precedence over dead
 * ones.
 * @param {Server[]} servers
 */
export function newestConfig(servers) {
  const known = servers.filter((server) => server.config);
  const term = (/** @type {Server} */ server) => at(server.log, server.configIndex)?.term ?? 0;
  known.sort(
    (one, other) => Number(other.up) - Number(one.up) || term(other) - term(one) || other.configIndex - one.configIndex,
  );
  return known[0]?.config ?? null;
}

/** @param {any} config the active configuration @param {State} state @param {Names} names */
export function quorumText({ voters, outgoing, learners }, state, names) {
  const named = (/** @type {string[]} */ ids) => ids.map((id) => names.of(id)).sort();
  const halves = [voters, outgoing].filter((half) => half.length).map(named);
  const all = (/** @type {string[]} */ half) => (half.length > MANY ? `${half.length} servers` : half.join(", "));
  const needs = halves.map((half) => `${majority(half)} of ${all(half)}`).join(", and ");
  const left = spare(halves, state);
  const more =
    left < 0
      ? "Too few voters can reach each other to commit anything"
      : left
        ? `Tolerates ${left} failure${left > 1 ? "s" : ""}`
        : "No fault tolerance";
  const others = `Non-voter${learners.length > 1 ? "s" : ""}: ${all(named(learners))}.`;
  const now = outgoing.length ? "Quorum during the membership change" : "Quorum";
  return `${now}: ${needs}. ${more}.${learners.length ? ` ${others}` : ""}`;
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
  const part = (/** @type {string} */ which, /** @type {string[]} */ ids) => {
    const voters = ids.map((id) => names.of(id)).sort();
    const have = voters.filter((name) => agree(state.servers.get(name)?.disk ?? EMPTY, leader.log, last));
    return `${which}: entry ${last} is on ${have.length} of ${voters.join(", ")} (needs ${majority(ids)})`;
  };
  return [part("Old members", config.outgoing), part("New members", config.voters)];
}

/**
 * Describe a candidate's votes, such as "2 votes, needs 3". Returns an empty string for other servers.
 * @param {Server} server
 */
export function votesText({ up, role, votes, config }) {
  if (!up || !role.endsWith("candidate")) return "";
  const given = votes.length + 1; // including its own vote
  const kind = role === "pre-candidate" ? "pre-vote" : "vote";
  return `${given} ${kind}${given > 1 ? "s" : ""}${config ? `, needs ${majority(config.voters)}` : ""}`;
}

/** @param {string[]} voters */
const majority = (voters) => (voters.length >> 1) + 1;

/**
 * Return how many more failures the cluster can tolerate, as seen from the best-connected voter. The result is negative
 * if there's no quorum.
 * @param {string[][]} halves @param {State} state
 */
function spare(halves, { servers, cuts, faults, time }) {
  const hangs = activeFaults(faults, time).filter(({ target }) => target[0] === "disk" && target[2] === "stall");
  const stuck = new Set(hangs.map(({ target }) => target[1])); // a stalled disk can't make anything durable
  const up = [...servers]
    .filter(([name, server]) => server.up && !server.paused && !stuck.has(name))
    .map(([name]) => name);
  const talks = (/** @type {string} */ one, /** @type {string} */ other) =>
    !cuts.has(`${one} ${other}`) && !cuts.has(`${other} ${one}`);
  const voters = up.filter((name) => halves.flat().includes(name));
  const left = voters.map((server) =>
    Math.min(
      ...halves.map(
        (half) => half.filter((name) => voters.includes(name) && talks(server, name)).length - majority(half),
      ),
    ),
  );
  return Math.max(-1, ...left);
}

/** Describes the quorum: who the voters are, and how many votes are required. */

import { count } from "../page/number_format.js";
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

/** @param {any} config the active configuration @param {Names} names */
export function quorumText({ voters, outgoing, learners }, names) {
  const toNames = (/** @type {string[]} */ ids) => ids.map((id) => names.of(id)).sort();
  const halves = [voters, outgoing].filter((half) => half.length).map(toNames);
  const list = (/** @type {string[]} */ half) =>
    half.length > MAX_LISTED || half.join("").length > MAX_LISTED_LENGTH
      ? count(half.length, "server")
      : half.join(", ");
  const required = halves.map((half) => `${majority(half)} of ${list(half)}`).join(", and ");
  const nonVoters = `Non-voter${learners.length > 1 ? "s" : ""}: ${list(toNames(learners))}.`;
  const label = outgoing.length ? "Quorum during the membership change" : "Quorum";
  return `${label}: ${required}.${learners.length ? ` ${nonVoters}` : ""}`;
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
export const majority = (voters) => (voters.length >> 1) + 1;

/** Compares configurations, and works out where each server stands in a membership change. */

import { at } from "./log.js";

/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("../trace/names.js").Names} Names */
/** @typedef {[op: string, server: string]} Step an operation, and a server's ID or address */
/** @typedef {{name: string, status: "saved" | "saving" | "missing", isUp: boolean}} Copy one server's copy of an entry */

/** @type {Record<string, string>} */
const TRANSITIONS = {
  "none learner": "add",
  "none voter": "add",
  "learner voter": "promote",
  "voter learner": "demote",
  "learner none": "remove",
  "voter none": "remove",
};

/** Return the steps that turn one configuration into another. @param {any} before @param {any} after */
export function stepsBetween(before, after) {
  const [old, next] = [addresses(before), addresses(after)];
  /** @type {Step[]} */
  const steps = [];
  for (const id of new Set([...old.keys(), ...next.keys()])) {
    const op = TRANSITIONS[`${suffrage(before, id)} ${suffrage(after, id)}`];
    if (op) steps.push([op, id]);
    else if (old.has(id) && next.has(id) && old.get(id) !== next.get(id)) steps.push(["move", id]);
  }
  return steps;
}

/** Return each member's address, keyed by ID. @param {{servers: {id: string, address: string}[]}} config */
export const addresses = ({ servers }) => new Map(servers.map(({ id, address }) => [id, address]));

/** Return what a server is once the configuration is no longer joint. @param {any} config @param {string} id */
function suffrage({ voters, learners, learners_next }, id) {
  if (voters.includes(id)) return "voter";
  return learners.includes(id) || (Array.isArray(learners_next) && learners_next.includes(id)) ? "learner" : "none";
}

/**
 * Return whether a server's removal is committed. A new server that has yet to join has never seen a commit.
 * @param {string} name @param {State} state @param {Names} names
 */
export function isRemoved(name, { members, servers }, names) {
  const id = names.ids.get(name);
  if (!members || id === undefined || addresses(members.config).has(id)) return false;
  const later = [...servers.values()].filter(
    ({ config, configIndex }) => config?.servers && configIndex > members.index,
  );
  if (later.some(({ config }) => addresses(config).has(id))) return false; // it's being added
  const { removed } = members.config;
  return Boolean(servers.get(name)?.commit) || (Array.isArray(removed) && removed.some((item) => item?.id === id));
}

/**
 * Return every server's copy of an entry.
 * @param {{index: number, term: number}} entry @param {State} state @param {Names} names @returns {Copy[]}
 */
export function copiesOf({ index, term }, { servers }, names) {
  const hasEntry = (/** @type {import("./log.js").Log} */ log) => at(log, index)?.term === term;
  const leaders = [...servers.values()].filter(({ role, log }) => role === "leader" && hasEntry(log));
  return [...servers].map(([name, { log, disk, up }]) => {
    // A live server's own events can arrive after the leader's record of its acknowledgment.
    const isAcknowledged = disk.last > 0 && leaders.some(({ match }) => match[names.ids.get(name) ?? ""] >= index);
    return {
      name,
      status: hasEntry(disk) || isAcknowledged ? "saved" : hasEntry(log) ? "saving" : "missing",
      isUp: up,
    };
  });
}

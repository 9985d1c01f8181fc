/** Cluster-wide actions, which don't need a selected server. Each one expands to several scenario steps. */

import { activeFaults } from "../cluster/active_faults.js";
import { newestConfig } from "../cluster/quorum.js";

/** @typedef {import("../page/server_requests.js").Step} Step */
/** @typedef {import("../run/run.js").Run} Run */
/**
 * `message` describes the result when the steps' own descriptions don't.
 * @typedef {{steps: Step[], message?: string}} ClusterAction
 */

const CLOCK_JUMP = "5s"; // longer than an election timeout
const LINK_DELAY = "20ms"; // keeps the vote requests in flight together, even if the clocks don't jump simultaneously

export const KILL_LEADER = { label: "Kill the leader", step: { crash: "leader" }, key: "x" };
/** The actions offered when no server is selected. @type {import("./server_actions.js").ServerAction[]} */
export const LEADER_ACTIONS = [KILL_LEADER, { label: "Isolate the leader", step: { isolate: "leader" }, key: "i" }];

/**
 * Make every server except the leader request votes at the same time. Each one votes for itself, so no candidate gets a
 * majority. The leader is isolated because its vote could break the tie.
 * @param {Run} run @returns {ClusterAction}
 */
export function splitVote({ present }) {
  const up = [...present.servers].filter(([, { up, paused }]) => up && !paused);
  const others = up.filter(([, { role }]) => role !== "leader").map(([name]) => name);
  const steps = [
    { link: { from: others, to: others, delay: LINK_DELAY } },
    ...(others.length < up.length ? [{ isolate: "leader" }] : []),
    { clock: { node: others, jump: CLOCK_JUMP } },
  ];
  const message = `${others.join(" and ")} request votes at the same time, and each votes for itself`;
  return others.length > 1
    ? { steps, message }
    : { steps: [], message: "A split vote needs at least two running servers besides the leader" };
}

/**
 * Clear all link, disk, and clock faults, and resume or restart every member.
 * @param {Pick<Run, "present" | "names">} run @returns {ClusterAction}
 */
export function repairs({ present, names }) {
  const { servers, faults, cuts, time } = present;
  const config = newestConfig([...servers.values()]);
  const members = config && [...config.voters, ...config.outgoing, ...config.learners];
  const membersWhere = (/** @type {(server: import("../cluster/cluster_state.js").Server) => boolean} */ predicate) =>
    [...servers]
      .filter(([name, server]) => predicate(server) && (members?.includes(names.ids.get(name)) ?? true))
      .map(([name]) => name);
  const active = activeFaults(faults, time);
  const faultsOf = (/** @type {string} */ kind) => active.filter(({ target }) => target[0] === kind);
  const disks = new Set(faultsOf("disk").map(({ target }) => target[1]));
  const clocks = faultsOf("clock").filter(({ values }) => Number(values[0]) !== 1);
  const pausedServers = membersWhere(({ paused }) => paused);
  const down = membersWhere(({ up }) => !up);
  const steps = [
    ...(cuts.size || faultsOf("link").length || faultsOf("clog").length ? [{ heal: "all" }] : []),
    ...[...disks].map((node) => ({ disk: { node, repair: true } })),
    ...clocks.map(({ target }) => ({ clock: { node: target[1], rate: 1 } })),
    ...(pausedServers.length ? [{ resume: pausedServers }] : []),
    ...(down.length ? [{ restart: down }] : []),
  ];
  return steps.length ? { steps } : { steps, message: "Nothing to heal or restart" };
}

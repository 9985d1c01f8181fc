/** Cluster-wide actions, which don't need a selected server. Each one expands to several scenario steps. */

import { activeFaults } from "../cluster/active_faults.js";
import { newestConfig } from "../cluster/quorum.js";

/** @typedef {import("../page/server_requests.js").Step} Step */
/** @typedef {import("../run/run.js").Run} Run */
/**
 * `message` describes the result when the steps' own descriptions don't.
 * @typedef {{steps: Step[], says?: string}} ClusterAction
 */

const JUMP = "5s"; // longer than an election timeout
const SLOW = "20ms"; // makes the vote requests cross in flight, even if the clocks don't jump at exactly the same time

/** The actions offered when no server is selected. @type {import("./server_actions.js").ServerAction[]} */
export const LEADER_ACTIONS = [
  { label: "Kill the leader", step: { crash: "leader" }, key: "x" },
  { label: "Isolate the leader", step: { isolate: "leader" }, key: "i" },
];

/**
 * Make every server except the leader request votes at the same time. Each one votes for itself, so no candidate gets a
 * majority. The leader is isolated because its vote could break the tie.
 * @param {Run} run @returns {ClusterAction}
 */
export function splitVote({ present }) {
  const up = [...present.servers].filter(([, { up, paused }]) => up && !paused);
  const others = up.filter(([, { role }]) => role !== "leader").map(([name]) => name);
  const steps = [
    { link: { from: others, to: others, delay: SLOW } },
    ...(others.length < up.length ? [{ isolate: "leader" }] : []),
    { clock: { node: others, jump: JUMP } },
  ];
  const says = `${others.join(" and ")} request votes at the same time, and each votes for itself`;
  return others.length > 1
    ? { steps, says }
    : { steps: [], says: "A split vote needs at least two running servers besides the leader" };
}

/**
 * Clear all link, disk, and clock faults, and resume or restart every member.
 * @param {Run} run @returns {ClusterAction}
 */
export function repairs({ present, names }) {
  const { servers, faults, cuts, time } = present;
  const config = newestConfig([...servers.values()]);
  const members = config && [...config.voters, ...config.outgoing, ...config.learners];
  const named = (/** @type {(server: import("../cluster/cluster_state.js").Server) => boolean} */ is) =>
    [...servers]
      .filter(([name, one]) => is(one) && (members?.includes(names.ids.get(name)) ?? true))
      .map(([name]) => name);
  const active = activeFaults(faults, time);
  const of = (/** @type {string} */ kind) => active.filter(({ target }) => target[0] === kind);
  const disks = new Set(of("disk").map(({ target }) => target[1]));
  const clocks = of("clock").filter(({ values }) => Number(values[0]) !== 1);
  const frozen = named(({ paused }) => paused);
  const down = named(({ up }) => !up);
  const steps = [
    ...(cuts.size || of("link").length ? [{ heal: "all" }] : []),
    ...[...disks].map((node) => ({ disk: { node, mend: true } })),
    ...clocks.map(({ target }) => ({ clock: { node: target[1], rate: 1 } })),
    ...(frozen.length ? [{ resume: frozen }] : []),
    ...(down.length ? [{ restart: down }] : []),
  ];
  return steps.length ? { steps } : { steps, says: "Nothing to repair" };
}

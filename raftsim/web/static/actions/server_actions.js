/** The actions available for a server in its current state. Each has a label and a scenario step. */

import { at } from "../cluster/log.js";
import { newestConfig } from "../cluster/quorum.js";

/** @typedef {import("../page/server_requests.js").Step} Step */
/**
 * `irreversible` marks an action that can't be undone.
 * @typedef {{label: string, step: Step, key?: string, irreversible?: boolean}} ServerAction
 */

/**
 * @param {string} name @param {import("../run/run.js").Run} run
 * @returns {ServerAction[]}
 */
export function serverActions(name, run) {
  const { servers, cuts } = run.present;
  const server = servers.get(name);
  if (!server) return [];
  const { up, paused, role } = server;
  const id = run.names.ids.get(name) ?? name;
  const config = newestConfig([...servers.values()]);
  const mayVote = isVoter(name, run.names, config);
  const isNonVoter = config?.learners.includes(id);
  const isIsolated = [...servers.keys()].every((other) => other === name || cuts.has(`${other} ${name}`));
  return [
    up ? { label: "Kill", step: { crash: name }, key: "x" } : { label: "Restart", step: { restart: name }, key: "x" },
    up && { label: "Power off", step: { power_off: name } },
    up && !paused && { label: "Pause", step: { pause: name }, key: "p" },
    paused && { label: "Resume", step: { resume: name }, key: "p" },
    isIsolated
      ? { label: "Heal all links", step: { heal: "all" }, key: "i" }
      : up && { label: "Isolate", step: { isolate: name }, key: "i" },
    up && mayVote && role !== "leader" && { label: "Make leader", step: { transfer: name } },
    isNonVoter && { label: "Promote to voter", step: { promote: name } },
    mayVote || isNonVoter
      ? { label: "Remove peer", step: { remove: name }, irreversible: true }
      : { label: "Add as non-voter", step: { change: { [name]: "non-voter" } } },
  ].filter((action) => !!action);
}

/**
 * Jump a server's clock forward by more than an election timeout, so that it starts an election.
 * @param {string} node @returns {Step}
 */
export const timeOut = (node) => ({ clock: { node, jump: "5s" } });

/**
 * Return the server that would win an uncontested election: the voter with the most up-to-date log.
 * @param {import("../run/run.js").Run} run
 */
export function nextLeader({ present, names }) {
  const config = newestConfig([...present.servers.values()]);
  const lastTerm = (/** @type {import("../cluster/cluster_state.js").Server} */ { log }) =>
    at(log, log.last)?.term ?? 0;
  const [first] = [...present.servers]
    .filter(([name, { up, paused, role }]) => up && !paused && role !== "leader" && isVoter(name, names, config))
    .sort(([, a], [, b]) => lastTerm(b) - lastTerm(a) || b.log.last - a.log.last);
  return first?.[0];
}

/**
 * @param {string} name @param {import("../trace/names.js").Names} names
 * @param {any} config the current configuration
 */
const isVoter = (name, names, config) => !config || config.voters.includes(names.ids.get(name) ?? name);

/**
 * Return the disk and clock faults for a server. They're also available while the server is stopped.
 * @param {string} node @returns {ServerAction[]}
 */
export const faultActions = (node) => [
  { label: "Time out", step: timeOut(node) },
  { label: "Speed up clock", step: { clock: { node, rate: 2 } } },
  { label: "Reset clock speed", step: { clock: { node, rate: 1 } } },
  { label: "Stall disk", step: { disk: { node, stall: "forever" } } },
  { label: "Fail syncs", step: { disk: { node, fail: "sync" } } },
  { label: "Make disk read-only", step: { disk: { node, read_only: true } } },
  { label: "Repair disk", step: { disk: { node, repair: true } } },
  { label: "Wipe disk", step: { wipe: node }, irreversible: true },
];

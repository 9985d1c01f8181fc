/**
 * Suggests what to do next with a running cluster.
 *
 * A cluster with a problem is repaired first. Killing the leader is only suggested if the quorum would survive it.
 */

import { faultTolerance, newestConfig } from "../cluster/quorum.js";
import { KILL_LEADER, repairs } from "./cluster_actions.js";

/** @typedef {import("./server_actions.js").ServerAction} ServerAction */
/**
 * The first of the `actions` is the one to highlight. With `repairsAll`, it's "Heal and restart all" instead.
 * @typedef {{advice: string, actions: ServerAction[], repairsAll?: boolean}} NextStep
 */

/**
 * @param {Pick<import("../run/run.js").Run, "present" | "names">} run
 * @param {string | null} chosen the selected server @param {boolean} holdsMessages
 * @returns {NextStep}
 */
export function nextStep(run, chosen, holdsMessages) {
  const { present, names } = run;
  const config = newestConfig([...present.servers.values()]);
  if (!config) return { advice: "", actions: [] };
  const members = [...config.voters, ...config.outgoing, ...config.learners].map((id) => names.of(id));
  const dead = [...present.servers].filter(([name, { up }]) => !up && members.includes(name)).map(([name]) => name);
  const tolerance = faultTolerance(config, present, names);
  const target = dead.find((name) => name === chosen) ?? dead[0];
  if (tolerance < 0) return restoreQuorum(run, config, target);
  if (target) return removeOrRestart(run, config, target);
  if (repairs(run).steps.length) return { advice: "A fault is still in effect.", actions: [], repairsAll: true };
  if (holdsMessages) return { advice: "Some messages are being held.", actions: [] };
  const isSettled = !config.outgoing.length && members.every((name) => present.servers.get(name)?.config);
  if (!isSettled) return { advice: "The membership is changing.", actions: [] };
  const wiped = members.find((name) => awaitsVote(run, config, name));
  if (wiped) return { advice: `${wiped} lost its data, and can't vote until it has caught up.`, actions: [] };
  if (tolerance > 0) return { advice: "All members are up. Try a failover.", actions: [KILL_LEADER] };
  const advice = "It takes three voters to survive a failure.";
  const [learner] = config.learners.map((/** @type {string} */ id) => names.of(id));
  if (learner) return { advice, actions: [{ label: `Promote ${learner}`, step: { promote: learner } }] };
  return { advice, actions: [{ label: "Add a voter", step: { join: 1 } }] };
}

/**
 * Return whether a wiped voter has yet to get its vote back. The configuration lists its old disk until it's demoted.
 * @param {Parameters<typeof nextStep>[0]} run @param {any} config @param {string} name
 */
function awaitsVote({ present, names }, config, name) {
  const id = names.ids.get(name);
  if (!config.voters.includes(id)) return Boolean(config.returning?.includes(id));
  const own = present.servers.get(name)?.incarnation ?? null;
  const listed = config.servers?.find((/** @type {any} */ member) => member.id === id)?.incarnation ?? own;
  return own !== null && own !== listed;
}

/** @param {string} name @returns {ServerAction} */
const restart = (name) => ({ label: `Restart ${name}`, step: { restart: name } });

/**
 * Restart one server if that's enough, and otherwise repair everything. Nothing can be removed without a quorum.
 * @param {Parameters<typeof nextStep>[0]} run @param {any} config @param {string} [name] a dead member
 * @returns {NextStep}
 */
function restoreQuorum({ present, names }, config, name = "") {
  const server = present.servers.get(name);
  const advice = "There's no quorum, so nothing can commit, not even a removal.";
  // A server that halted would only halt again until its disk is repaired.
  if (server && !server.error) {
    const servers = new Map(present.servers).set(name, { ...server, up: true });
    if (faultTolerance(config, { ...present, servers }, names) >= 0) return { advice, actions: [restart(name)] };
  }
  return { advice, actions: [], repairsAll: true };
}

/**
 * @param {Parameters<typeof nextStep>[0]} run @param {any} config @param {string} name a dead member
 * @returns {NextStep}
 */
function removeOrRestart({ names }, config, name) {
  if (config.outgoing.length) return { advice: `${name} is down.`, actions: [restart(name)] };
  const isVoter = config.voters.includes(names.ids.get(name));
  return {
    advice: `${name} is down, but it's still a ${isVoter ? "voter" : "member"}. Remove it, or bring it back.`,
    actions: [{ label: `Remove ${name}`, step: { remove: name }, irreversible: true }, restart(name)],
  };
}

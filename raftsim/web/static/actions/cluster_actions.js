/** Cluster-wide actions, which don't need a selected server. Each one expands to several scenario steps. */

import { pastStatus } from "../cluster/past_status.js";
import { nextLeader, timeOut } from "./server_actions.js";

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
 * Start an election that one server can win. Servers ignore a candidate while they hear from a leader, so a working
 * leader has to ask for the election.
 * @param {Run} run @returns {ClusterAction}
 */
export function startElection(run) {
  const name = nextLeader(run);
  if (!name) return { steps: [], message: "No other voter is running, so no server can start an election" };
  const { leader, tolerance } = pastStatus(run.present, run.names);
  if (tolerance !== null && tolerance < 0) {
    return { steps: [], message: "There's no election, because too few voters can reach each other to elect anyone" };
  }
  return leader
    ? { steps: [{ transfer: name }], message: `${leader} asked ${name} to start an election, and ${name} won it` }
    : { steps: [timeOut(name)], message: `${name} timed out, and is asking for votes` };
}

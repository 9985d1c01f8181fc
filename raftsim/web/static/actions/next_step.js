/** Turns the backend's verdict into buttons. The first one is highlighted. */

import { followNextStep } from "../page/server_requests.js";
import { liveVerdict } from "../run/live_verdict.js";
import { KILL_LEADER } from "./cluster_actions.js";
import { confirm } from "./confirmation.js";

/** @typedef {import("../page/server_requests.js").Verdict} Verdict */
/** @typedef {import("./server_actions.js").ServerAction} ServerAction */
/** @typedef {{advice: string, command?: string, actions: ServerAction[]}} Suggestion */

/** The key of a pseudo-step that stands for the verdict's next step. Its value is that step's label. */
export const NEXT = "next";
const VERDICT_LAG_MS = 5000;

/** @param {Verdict | null} verdict @returns {Suggestion} */
export function suggestion(verdict) {
  if (!verdict) return { advice: "Checking the cluster…", actions: [] };
  const { next, tolerance, writable } = verdict;
  if (!next && tolerance) return { advice: "All members are up. Try a failover.", actions: [KILL_LEADER] };
  if (!next) {
    const advice = "It takes three voters to survive a failure.";
    return { advice, actions: [{ label: "Add a voter", step: { join: 1 } }] };
  }
  const { label, text, command, actions } = next;
  if (!actions.length || actions.some(({ kind }) => kind === "command")) return { advice: text, command, actions: [] };
  // A member that's down can also be removed, as long as the others can commit that.
  const removals = (writable && next.kind === "start" ? actions : [])
    .filter(({ kind }) => kind === "start")
    .map(({ server }) => ({ label: `Remove ${server}`, step: { remove: server }, irreversible: true }));
  return { advice: text, actions: [{ label, step: { [NEXT]: label } }, ...removals] };
}

/**
 * Have the backend run the verdict's next step, and ask the user each question that it returns.
 * @param {string} label @param {string[]} [confirmed] the keys of the questions so far
 * @returns {ReturnType<typeof followNextStep>}
 */
export async function runNextStep(label, confirmed = []) {
  const answer = await followNextStep(label, confirmed);
  if (answer.error) return answer;
  if (!answer.question) {
    // The verdict lags behind the cluster, and would offer the step that has just run.
    const deadline = performance.now() + VERDICT_LAG_MS;
    while (liveVerdict()?.next?.label === label && performance.now() < deadline)
      await new Promise((resolve) => setTimeout(resolve, 100));
    return answer;
  }
  if (!(await confirm(answer.question))) return { told: "canceled before discarding any data" };
  return runNextStep(label, [...confirmed, answer.question.key]);
}

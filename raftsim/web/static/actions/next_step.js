/** Turns the backend's verdict into buttons. The first one is highlighted. */

import { followNextStep } from "../page/server_requests.js";
import { liveVerdict } from "../run/live_verdict.js";
import { KILL_LEADER } from "./cluster_actions.js";
import { choose, confirm } from "./confirmation.js";

/** @typedef {import("../page/server_requests.js").Verdict} Verdict */
/** @typedef {import("./server_actions.js").ServerAction} ServerAction */
/** @typedef {{advice: string, command?: string, actions: ServerAction[]}} Suggestion */

/** The key of a pseudo-step that stands for the verdict's next step. Its value is that step's label. */
export const NEXT = "next";
const VERDICT_LAG_MS = 5000;
const CANCELED = { told: "canceled before discarding any data" };
const CHOOSE = "The servers have separate histories, and the logs don't show that one has all of the others' writes.";

/**
 * @param {Verdict | null} verdict @param {boolean} isLive whether the servers are live, so that commands can reach them
 * @returns {Suggestion}
 */
export function suggestion(verdict, isLive) {
  if (!verdict) return { advice: "Checking the cluster…", actions: [] };
  const { next, tolerance, writable } = verdict;
  if (!next && tolerance) return { advice: "All members are up. Try a failover.", actions: [KILL_LEADER] };
  if (!next) {
    const advice = "It takes three voters to survive a failure.";
    return { advice, actions: [{ label: "Add a voter", step: { join: 1 } }] };
  }
  const { label, text, command, actions, choices = [] } = next;
  const kinds = [next, ...choices].flatMap((step) => step.actions.map(({ kind }) => kind));
  const needsTerminal = !isLive && kinds.includes("command");
  if (needsTerminal || !(actions.length || choices.length)) return { advice: text, command, actions: [] };
  if (choices.length) return { advice: CHOOSE, actions: [{ label, step: { [NEXT]: label } }] };
  // A member that's down can also be removed, as long as the others can commit that.
  const removals = (writable && next.kind === "start" ? actions : [])
    .filter(({ kind }) => kind === "start")
    .map(({ server }) => ({ label: `Remove ${server}`, step: { remove: server }, irreversible: true }));
  return { advice: text, actions: [{ label, step: { [NEXT]: label } }, ...removals] };
}

/** Run the verdict's next step, or the one of its choices that the user picks. @param {string} label */
export async function runNextStep(label) {
  const next = liveVerdict()?.next;
  const chosen = next?.label === label && next.choices?.length ? await choose(label, CHOOSE, next.choices) : label;
  return chosen ? runChosen(label, chosen, []) : CANCELED;
}

/**
 * Have the backend run a step, and ask the user each question that it returns.
 * @param {string} label the label of the verdict's next step @param {string} chosen that label, or one of a choice
 * @param {string[]} confirmed the keys of the questions so far
 * @returns {ReturnType<typeof followNextStep>}
 */
async function runChosen(label, chosen, confirmed) {
  const answer = await followNextStep(chosen, confirmed);
  if (answer.error) return answer;
  if (!answer.question) {
    // The verdict lags behind the cluster, and would offer the step that has just run.
    const deadline = performance.now() + VERDICT_LAG_MS;
    while (liveVerdict()?.next?.label === label && performance.now() < deadline)
      await new Promise((resolve) => setTimeout(resolve, 100));
    return answer;
  }
  if (!(await confirm(answer.question))) return CANCELED;
  return runChosen(label, chosen, [...confirmed, answer.question.key]);
}

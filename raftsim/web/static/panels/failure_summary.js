/** Summarizes a failed run and offers searches that help explain the failure. */

import { h } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { canSearch, search } from "../page/server_requests.js";
import { urlValue } from "../page/url_state.js";
import { INVARIANTS } from "../trace/invariants.js";
import { eventItem } from "./events_panel.js";
import { downloadLink, isRepeatable, terminalCommand } from "./replay_command.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {(seq: number) => void} Go */

/** The label of each search, keyed by command. */
const SEARCHES = { inevitable: "Find the point of no return", shrink: "Shrink" };
const MAX_EVENTS = 5; // maximum number of events to list after the point of no return

/**
 * Return the violated invariant or the failure reason, a link to the event, and the search buttons.
 * @param {Run} run @param {Go} go
 */
export function failureSummary(run, go) {
  const { markers, ending } = run;
  if (!ending || ending.verdict === "pass") return [];
  const { violation } = markers;
  const summary = violation
    ? violationAlert(violation)
    : h("div", { role: "alert" }, h("p", {}, h("strong", {}, ending.verdict), `: ${ending.reason}`));
  const failed = violation ?? markers.failure;
  const jumpButton = failed && h("button", { type: "button", click: () => go(failed.seq) }, "Go to the event");
  return [summary, jumpButton, ...(ending.verdict === "violated" ? searchButtons(run, go) : [])].filter(
    (element) => element !== null,
  );
}

/** @param {NonNullable<import("../run/timeline_markers.js").TimelineMarkers["violation"]>} violation */
function violationAlert({ invariant, sentence, time }) {
  const rule = INVARIANTS.find(({ name }) => name === invariant)?.says;
  const violation = h("p", {}, h("strong", {}, `✖ ${invariant}`), ` was violated at ${duration(time)}: ${sentence}.`);
  const definition = rule ? [h("p", { class: "rule" }, `Invariant: ${rule}.`)] : [];
  return h("div", { role: "alert" }, violation, ...definition);
}

/** Return a button for each search and a container for the results. @param {Run} run @param {Go} go */
function searchButtons(run, go) {
  const { scenario, seed, mutant } = run.header;
  if (!isRepeatable(run)) return [];
  const results = h("div", { class: "found", role: "status" });
  const start = async (/** @type {keyof typeof SEARCHES} */ name) => {
    if (!canSearch) return results.replaceChildren(...terminalCommand(name, run, mutant));
    const stop = h("button", { type: "button", click: () => search({ search: "stop" }) }, "Stop");
    results.replaceChildren(h("p", {}, "Rerunning the scenario with small variations… ", stop));
    const result = await search({ search: name, scenario, seed, mutant });
    if (!results.contains(stop)) return; // another search has started
    if (result.error) results.replaceChildren(h("p", {}, result.error));
    else results.replaceChildren(...(name === "shrink" ? shrunk(result, run) : inevitable(result, run, go)));
  };
  const buttons = Object.entries(SEARCHES).map(([name, label]) =>
    h("button", { type: "button", click: () => start(/** @type {keyof typeof SEARCHES} */ (name)) }, label),
  );
  return [...buttons, results];
}

/** @param {import("../page/server_requests.js").SearchResult} result @param {Run} run @param {Go} go */
function inevitable({ reason, last, without, way, runs }, run, go) {
  if (reason !== run.ending?.reason)
    return [h("p", {}, "That seed produces a different run in this version of raftsim.")];
  const caveat = h("p", {}, `This is based on ${count(runs, "run")}, so it's evidence rather than proof.`);
  if (!last || !without)
    return [h("p", {}, "Every variation failed, even when it diverged from the very start."), caveat];
  if (last <= run.first)
    return [h("p", {}, "The point of no return is earlier than this part. Load the full run to see it."), caveat];
  const following = Array.from({ length: Math.min(MAX_EVENTS, without - last) }, (_, offset) => last + 1 + offset);
  const condition =
    way === "nothing more" ? "if the remaining steps are skipped" : "with the same steps and different random numbers";
  const note = (/** @type {string} */ text) => h("li", { class: "root" }, text);
  const events = [
    eventItem(run, last, go),
    note(`From here, the run can still pass ${condition}.`),
    ...following.map((seq) => eventItem(run, seq, go)),
    note("From here on, every variation failed."),
  ];
  return [h("ol", {}, ...events), caveat];
}

/** @param {import("../page/server_requests.js").SearchResult} result @param {Run} run */
function shrunk({ scenario, steps, runs }, { header: { seed, mutant } }) {
  const href = `?by-hand=${seed}#${new URLSearchParams({ token: urlValue("token"), script: scenario, mutant })}`;
  const play = h("a", { class: "button", href, target: "_blank" }, "Run it");
  const links = [play, " ", downloadLink(scenario, "shrunk.yaml", "Save")];
  return [
    h("p", {}, `Reduced to ${count(steps, "step")} after ${count(runs, "run")}. `, ...links),
    h("pre", {}, scenario),
  ];
}

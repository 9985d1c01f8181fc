/** Summarizes a failed run and offers searches that help explain the failure. */

import { h } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { canSearch, search } from "../page/server_requests.js";
import { urlValue } from "../page/url_state.js";
import { INVARIANTS } from "../trace/invariants.js";
import { downloadLink, isRepeatable, terminalCommand } from "./replay_command.js";
import { eventItem } from "./story.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {(seq: number) => void} Go */

/** The label of each search, keyed by command. */
const SEARCHES = { inevitable: "Find the point of no return", shrink: "Shrink" };
const MOST = 5; // maximum number of events to list after the point of no return

/**
 * Return the violated invariant or the failure reason, a link to the event, and the search buttons.
 * @param {Run} run @param {Go} go
 */
export function failureSummary(run, go) {
  const { markers, ending } = run;
  if (!ending || ending.verdict === "pass") return [];
  const { violation } = markers;
  const said = violation
    ? broken(violation)
    : h("div", { role: "alert" }, h("p", {}, h("strong", {}, ending.verdict), `: ${ending.reason}`));
  const way = violation && h("button", { type: "button", click: () => go(violation.seq) }, "Go to the event");
  return [said, way, ...(ending.verdict === "violated" ? searches(run, go) : [])].filter((one) => one !== null);
}

/** @param {NonNullable<import("../run/timeline_markers.js").TimelineMarkers["violation"]>} violation */
function broken({ invariant, sentence, time }) {
  const rule = INVARIANTS.find(({ name }) => name === invariant)?.says;
  const violation = h("p", {}, h("strong", {}, `✖ ${invariant}`), ` was violated at ${duration(time)}: ${sentence}.`);
  const says = rule ? [h("p", { class: "rule" }, `Invariant: ${rule}.`)] : [];
  return h("div", { role: "alert" }, violation, ...says);
}

/** Return a button for each search and a container for the results. @param {Run} run @param {Go} go */
function searches(run, go) {
  const { scenario, seed, mutant } = run.header;
  if (!isRepeatable(run)) return [];
  const place = h("div", { class: "found", role: "status" });
  const begin = async (/** @type {keyof typeof SEARCHES} */ name) => {
    if (!canSearch) return place.replaceChildren(...terminalCommand(name, run, mutant));
    const stop = h("button", { type: "button", click: () => search({ search: "stop" }) }, "Stop");
    place.replaceChildren(h("p", {}, "Rerunning the scenario with small variations… ", stop));
    const answer = await search({ search: name, scenario, seed, mutant });
    if (!place.contains(stop)) return; // another search has started
    if (answer.error) place.replaceChildren(h("p", {}, answer.error));
    else place.replaceChildren(...(name === "shrink" ? shrunk(answer, run) : inevitable(answer, run, go)));
  };
  const buttons = Object.entries(SEARCHES).map(([name, label]) =>
    h("button", { type: "button", click: () => begin(/** @type {keyof typeof SEARCHES} */ (name)) }, label),
  );
  return [...buttons, place];
}

/** @param {import("../page/server_requests.js").SearchResult} found @param {Run} run @param {Go} go */
function inevitable({ reason, last, without, way, runs }, run, go) {
  if (reason !== run.ending?.reason)
    return [h("p", {}, "That seed produces a different run in this version of raftsim.")];
  const proof = h("p", {}, `This is based on ${count(runs, "run")}, so it's evidence rather than proof.`);
  if (!last || !without)
    return [h("p", {}, "Every variation failed, even when it diverged from the very start."), proof];
  if (last <= run.first)
    return [h("p", {}, "The point of no return is earlier than this part. Load the full run to see it."), proof];
  const since = Array.from({ length: Math.min(MOST, without - last) }, (_, place) => last + 1 + place);
  const out =
    way === "nothing more" ? "if the remaining steps are skipped" : "with the same steps and different random numbers";
  const note = (/** @type {string} */ text) => h("li", { class: "root" }, text);
  const events = [
    eventItem(run, last, go),
    note(`From here, the run can still pass ${out}.`),
    ...since.map((seq) => eventItem(run, seq, go)),
    note("From here on, every variation failed."),
  ];
  return [h("ol", {}, ...events), proof];
}

/** @param {import("../page/server_requests.js").SearchResult} found @param {Run} run */
function shrunk({ scenario, steps, runs }, { header: { seed, mutant } }) {
  const href = `?by-hand=${seed}#${new URLSearchParams({ token: urlValue("token"), script: scenario, mutant })}`;
  const play = h("a", { class: "button", href, target: "_blank" }, "Run it");
  const ways = [play, " ", downloadLink(scenario, "shrunk.yaml", "Save")];
  return [
    h("p", {}, `Reduced to ${count(steps, "step")} after ${count(runs, "run")}. `, ...ways),
    h("pre", {}, scenario),
  ];
}

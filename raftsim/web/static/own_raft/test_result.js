/** Renders the result of `raftsim test` next to the code. */

import { h } from "../page/dom.js";
import { count } from "../page/number_format.js";

/**
 * `place` is the line of code that caused the failure and the calls that led to it, such as `my_raft.py:57 in receive`.
 * It's empty if the line is unknown.
 * @typedef {{rule: string, says: string, text: string, time_s: number, faults: {time_s: number, text: string}[],
 *   place: string, traceback: string, replay: string, event: number,
 *   next_step: {text: string, example: string} | null}} Failure
 */
/**
 * The output of `raftsim test -json`, plus the trace of one run and anything that the code printed during it. If the
 * test couldn't run, only `error` is set.
 * @typedef {{seeds: number, undecided: number[], failure: Failure | null, checked: string[],
 *   not_checked: {rules: string[], needs: string[]}[], trace: string, printed: string, error?: string}} TestResult
 */

/** Return the 1-based line number that a result points to, or 0 if there isn't one. @param {TestResult} result */
export function failingLine({ error, failure }) {
  const text = error ?? (failure?.place || failure?.traceback || "");
  const lines = [...text.matchAll(/my_raft\.py(?::|", line )(\d+)/g)];
  return Number(lines.at(-1)?.[1] ?? 0);
}

/** @param {TestResult} result @param {(line: number) => void} goToLine jumps to a line of code */
export function renderResult(result, goToLine) {
  const { error, failure } = result;
  const line = failingLine(result);
  const lineButton = line > 0 && h("button", { type: "button", click: () => goToLine(line) }, `Go to line ${line}`);
  if (error) return h("div", {}, h("h3", { class: "bad" }, "✖ Couldn't run the test"), h("pre", {}, error), lineButton);
  const details = failure
    ? failureDetails(failure, lineButton)
    : result.undecided.length
      ? inconclusiveDetails(result)
      : passDetails(result);
  return h("div", {}, ...details, outputDetails(result), !failure?.next_step && uncheckedDetails(result));
}

/** @param {Failure} failure @param {HTMLElement | false} lineButton a button that jumps to the line */
function failureDetails({ rule, says, text, time_s, faults, place, traceback, replay, next_step }, lineButton) {
  if (next_step) {
    const example = next_step.example && h("pre", {}, next_step.example);
    return [h("h3", {}, `Next: ${next_step.text}`), example, h("p", {}, `So far, ${text}.`), lineButton];
  }
  const steps = [...faults, { time_s, text: "the invariant is violated" }].map(({ time_s, text }) =>
    h("li", {}, h("b", {}, `${time_s.toFixed(3)} s`), ` ${text}`),
  );
  return [
    h("h3", { class: "bad" }, `✖ ${text}`),
    h("p", {}, `Violated invariant (${rule}): ${says}.`),
    h("p", {}, faults.length ? "The shortest failing run found:" : "This happens even without any faults."),
    faults.length > 0 && h("ol", {}, ...steps),
    place && h("p", {}, "In your code: ", h("code", {}, place)),
    traceback && h("pre", {}, traceback),
    lineButton,
    h("p", {}, "To reproduce this in a terminal, save the code and run: ", h("code", {}, replay)),
  ];
}

/** @param {TestResult} result */
const passDetails = ({ seeds, checked }) => [
  h("h3", { class: "good" }, `✓ ${count(seeds, "run")} passed`),
  h("p", {}, `${count(checked.length, "invariant")} held: ${checked.join(", ")}. The first run is shown below.`),
];

/** @param {TestResult} result */
const inconclusiveDetails = ({ seeds, undecided }) => [
  h("h3", {}, `? ${undecided.length} of ${count(seeds, "run")} inconclusive`),
  h("p", {}, "No violations were found, but the linearizability check couldn't finish. The first run is shown below."),
];

/** @param {TestResult} result */
const outputDetails = ({ printed }) =>
  printed && h("details", {}, h("summary", {}, "Output from your code"), h("pre", {}, ...printed.split(/(?<=\n)/)));

/** List the invariants that weren't checked, and what the code needs to enable them. @param {TestResult} result */
function uncheckedDetails({ not_checked }) {
  const items = not_checked
    .filter(({ needs }) => needs.length)
    .map(({ rules, needs }) => h("li", {}, h("b", {}, rules.join(", ")), `: requires ${needs.join(" and ")}`));
  return (
    items.length > 0 && h("details", {}, h("summary", {}, "Invariants that weren't checked"), h("ul", {}, ...items))
  );
}

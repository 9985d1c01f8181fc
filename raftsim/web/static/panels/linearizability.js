/**
 * Shows whether the client history is linearizable. A report already includes the result. Otherwise, the user requests
 * a check, and the UI sends its copy of the history to the backend.
 */

import { byId, h, svg } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { canCheckHistory, checkHistory } from "../page/server_requests.js";
import { SCHEMA } from "../trace/trace_format.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {import("../page/server_requests.js").HistoryCheck} HistoryCheck */
/** @typedef {import("../page/server_requests.js").Operation} Operation */

/** @type {Record<string, string>} */
const ICONS = { ok: "●", violated: "✖", unknown: "?", nobody: "○" };
const HEADER = { schema: SCHEMA, version: "", file: "", scenario: "", seed: 0, servers: {}, mutant: "" };
const MAX_HISTORY_LENGTH = 1 << 24; // maximum history size, in characters
const WIDTH = 60; // width of the graphic next to each operation

/** The check result for each run. @type {WeakMap<Run, HistoryCheck>} */
const results = new WeakMap();

export class Linearizability {
  #drawn = "";
  #isChecking = false;

  /** @param {Element} container @param {Run} run @param {(seq: number) => void} go */
  constructor(container, run, go) {
    this.container = container;
    this.run = run;
    this.go = go;
    const embedded = byId("trace"); // a report embeds both the trace and the result
    if (embedded?.dataset.seen) results.set(run, JSON.parse(embedded.dataset.seen));
    embedded?.removeAttribute("data-seen");
  }

  draw() {
    const { run } = this;
    const result = results.get(run);
    const hasRequests = run.history.calls.some(({ asks }) => asks);
    const key = `${result?.says} ${this.#isChecking} ${hasRequests} ${run.live}`;
    if (key === this.#drawn) return;
    this.#drawn = key;
    const canRecheck = result && run.live;
    const label = canRecheck ? "Recheck with newer requests" : "Check the client history";
    const button = h("button", { type: "button", click: () => this.#check() }, label);
    if (this.#isChecking) this.container.replaceChildren("Checking the client history…");
    else if (result) this.container.replaceChildren(...this.#verdict(result), ...(canRecheck ? [button] : []));
    else if (!hasRequests) this.container.replaceChildren(line("nobody", "No client requests to check."));
    else if (canCheckHistory) this.container.replaceChildren(button);
    else
      this.container.replaceChildren(
        line("unknown", "The client history wasn't checked. Use 'raftsim judge' to check it."),
      );
  }

  async #check() {
    const trace = history(this.run);
    this.#isChecking = true;
    this.draw();
    const response =
      trace.length > MAX_HISTORY_LENGTH
        ? { error: "the history is too large for the web UI; use 'raftsim judge' instead" }
        : await checkHistory(trace);
    const unknown = { verdict: "unknown", says: `Not checked: ${response.error}`, operations: [] };
    results.set(this.run, "verdict" in response ? response : unknown);
    this.#isChecking = false;
    this.#drawn = "";
    this.draw();
  }

  /** @param {HistoryCheck} result */
  #verdict({ verdict, says, operations }) {
    const times = operations.flatMap(({ called_s, returned_s }) => [called_s, returned_s ?? Number.POSITIVE_INFINITY]);
    const order = [...new Set(times)].sort((a, b) => a - b);
    const items = operations.map((operation, index) =>
      this.#operation(operation, order, index === operations.length - 1),
    );
    return [line(verdict, says), items.length && h("ol", {}, ...items)].filter((element) => element !== 0);
  }

  /**
   * Render an operation as a button that jumps to its event, with a bar that spans from call to return. The bars show
   * the order of calls and returns, not the time between them.
   * @param {Operation} one @param {number[]} order all call and return times, sorted
   * @param {boolean} isLast whether this is the operation that contradicts the others
   */
  #operation({ says, called_s, returned_s }, order, isLast) {
    const scale = WIDTH / order.length;
    const x = order.indexOf(called_s) * scale;
    const end = (order.indexOf(returned_s ?? Number.POSITIVE_INFINITY) + 1) * scale;
    const box = svg("rect", { x, y: 2, width: end - x, height: 10, rx: 2 });
    const graphic = svg("svg", { viewBox: `0 0 ${WIDTH} 14`, width: WIDTH, height: 14, "aria-hidden": "true" }, box);
    const seq = isLast && returned_s !== null ? outcomeAt(this.run, returned_s) : requestAt(this.run, called_s);
    const time = h("time", {}, duration(this.run.time(seq)));
    const text = h("span", {}, isLast && "✖ ", says);
    return h(
      "li",
      { class: isLast && "violation" },
      h("button", { type: "button", click: () => this.go(seq) }, time, graphic, text),
    );
  }
}

/** @param {string} verdict @param {string} says */
const line = (verdict, says) =>
  h("p", { class: verdict }, h("span", { class: "sign", "aria-hidden": "true" }, ICONS[verdict]), ` ${says}`);

/** Return the first request at or after this time. @param {Run} run @param {number} time */
function requestAt(run, time) {
  let seq = run.first + 1;
  while (seq < run.count && (run.time(seq) < time || run.kind(seq) !== "request")) seq++;
  return seq;
}

/** Return the last outcome at or before this time. @param {Run} run @param {number} time */
function outcomeAt(run, time) {
  let seq = run.seqAt(time);
  while (seq > run.first && run.kind(seq) !== "outcome") seq--;
  return seq;
}

/**
 * Export the client history as a trace of requests, outcomes, and the first apply of each entry.
 * @param {Run} run
 */
function history(run) {
  const calls = run.history.calls.filter(({ asks, from }) => asks && from > run.first);
  const callEvents = new Set(calls.flatMap(({ from, to }) => [from, to]));
  const applied = new Set();
  const events = [];
  for (let seq = run.first + 1; seq <= run.count; seq++) {
    if (!callEvents.has(seq) && run.kind(seq) !== "apply") continue;
    const event = JSON.parse(run.line(seq));
    const index = run.kind(seq) === "apply" && event.fields[0];
    if (applied.has(index)) continue;
    if (index) applied.add(index);
    events.push({ ...event, seq: events.length + 1, cause: null });
  }
  const ending = { events: events.length, digest: "", verdict: "", reason: "", judged: {} };
  return [HEADER, ...events, ending].map((record) => `${JSON.stringify(record)}\n`).join("");
}

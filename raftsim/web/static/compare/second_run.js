/** Compares two runs. Shows where they first differ and lets the user switch between them at any point in time. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { digits, duration } from "../page/number_format.js";
import { eventText } from "../run/event_text.js";
import { readTrace } from "../run/read_trace.js";
import { BadTrace } from "../trace/trace_format.js";
import { eventsAfter, firstDifference } from "./run_differences.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {import("../panels/run_view.js").RunView} RunView */

const NAMES = ["A", "B"];
const MAX_EVENTS = 40; // how many events to list, starting at the first difference

export class SecondRun {
  /** The two runs, or an empty list until the second one is loaded. @type {Run[]} */
  #runs = [];

  /** @param {() => RunView | null} viewer @param {(run: Run) => RunView} watch displays a run */
  constructor(viewer, watch) {
    this.viewer = viewer;
    this.watch = watch;
    for (const id of ["compare", "pair-swap"]) byId(id).addEventListener("click", () => this.handle("compare"));
    byId("pair-leave").addEventListener("click", () => this.leave());
    byId("pair-choose").addEventListener("click", () => {
      byId("other").value = ""; // lets the user choose the same file again
      byId("other").click();
    });
    byId("other").addEventListener("change", () => this.add(byId("other").files[0].stream()));
  }

  /** Whether the next dropped file should be treated as the second run. */
  get waits() {
    return !byId("pair").hidden && !this.#runs.length;
  }

  /** The run that the second run is compared with. */
  get first() {
    return this.#runs[0] ?? this.viewer()?.run;
  }

  /** Prompt for the second run. */
  begin() {
    if (!byId("pair").hidden) return;
    this.#setMessage("To compare this run with another, drop the other trace here or choose a file.");
    byId("pair-choose").focus();
  }

  /** Switch to the other run at the same point in time, or prompt for a second run. @param {string} command */
  handle(command) {
    const viewer = this.viewer();
    if (command !== "compare") return false;
    if (viewer?.run.header.so_far)
      this.#setMessage("This is only part of a long run. Load the full run to compare it.");
    if (!viewer?.run.complete) return true;
    const { time } = viewer.player;
    if (this.#runs.length) this.#show(this.#runs[1 - this.#runs.indexOf(viewer.run)]).seek(time);
    else this.begin();
    return true;
  }

  /**
   * Compare the first run with this trace. Then jump to the first difference, unless `stays` is set.
   * @param {ReadableStream<Uint8Array<ArrayBuffer>>} bytes
   * @param {{stays?: boolean, shows?: 0 | 1}} [options] `shows` selects which run to display at the difference
   */
  async add(bytes, { stays = false, shows = 0 } = {}) {
    const run = this.first;
    if (!run?.complete) return;
    this.#setMessage("Loading the second trace…");
    try {
      const other = await readTrace(bytes, () => {});
      // The user has since opened a different run or closed the comparison.
      if (run !== this.first || byId("pair").hidden) return;
      this.#runs = [run, other];
      const seq = firstDifference(run, other);
      this.#drawDifference(seq);
      const player = this.#show(this.#runs[seq && shows]);
      if (seq && !stays) player.go(seq);
    } catch (error) {
      if (!(error instanceof BadTrace)) throw error;
      this.#setMessage(`Can't open the second trace. ${error.message}`);
    }
  }

  /** End the comparison, unless `shown` is one of the two runs. @param {Run} [shown] */
  leave(shown) {
    if (shown && this.#runs.includes(shown)) return;
    this.#runs = [];
    setAttributes(byId("pair"), { hidden: true });
  }

  /** @param {string} text */
  #setMessage(text) {
    const isPair = this.#runs.length > 0;
    setText(byId("pair-text"), text);
    setAttributes(byId("pair"), { hidden: false });
    setAttributes(byId("pair-choose"), { hidden: isPair });
    setAttributes(byId("pair-swap"), { hidden: !isPair });
    setAttributes(byId("pair-events"), { hidden: !isPair });
  }

  /** @param {number} seq the first differing event, or 0 if the runs match */
  #drawDifference(seq) {
    const [a, b] = this.#runs;
    const noEffect = !seq && a.header.mutant !== b.header.mutant ? " The mutant made no difference in this run." : "";
    this.#setMessage(`A: ${describeRun(a)}. B: ${describeRun(b)}. ${describeDifference(a, seq)}${noEffect}`);
    const events = seq ? eventsAfter(this.#runs, seq).slice(0, MAX_EVENTS) : [];
    byId("pair-events").replaceChildren(...events.map(({ run, seq }) => this.#event(run, seq)));
  }

  /** @param {Run} run @param {number} seq an event number, or 0 if the run has ended */
  #event(run, seq) {
    const name = NAMES[this.#runs.indexOf(run)];
    const target = seq || run.count;
    const text = seq ? eventText(run, seq) : "(end of trace)";
    const parts = [h("b", {}, name), h("time", {}, duration(run.time(target))), h("span", {}, text)];
    return h("li", { class: name }, h("button", { type: "button", click: () => this.#show(run).go(target) }, ...parts));
  }

  /** Display one of the two runs. @param {Run} run @returns {import("../run/player.js").Player} */
  #show(run) {
    const viewer = this.viewer();
    this.#labelSwap(run);
    return (viewer?.run === run ? viewer : this.watch(run)).player;
  }

  /** @param {Run} shown */
  #labelSwap(shown) {
    setText(byId("pair-swap"), `Show ${NAMES[1 - this.#runs.indexOf(shown)]}`);
  }
}

/** @param {Run} run */
const describeRun = ({ title, header: { seed, mutant } }) => `${title}, seed ${seed}${mutant && `, mutant ${mutant}`}`;

/**
 * Describe where two runs first differ.
 * @param {Run} run either run @param {number} seq the first differing event, or 0 if the runs match
 */
function describeDifference(run, seq) {
  if (!seq) return `All ${digits(run.count)} events match.`;
  if (seq === 1) return "The runs differ at event 1:";
  return `The runs match up to ${duration(run.time(seq - 1))} and differ at event ${digits(seq)}:`;
}

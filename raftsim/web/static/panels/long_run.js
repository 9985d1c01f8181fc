/**
 * Selects which part of a long run to display. The server can send any part immediately, whereas loading the full run
 * takes many seconds.
 */

import { byId, h, setText } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { fetchOverview, openPart, openTrace } from "../page/server_requests.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { readTrace } from "../run/read_trace.js";
import { BadTrace } from "../trace/trace_format.js";

/** @typedef {import("../page/server_requests.js").Bytes} Bytes */
/** @typedef {import("../page/server_requests.js").Overview} Overview */
/**
 * `show` loads a trace and displays a progress message while it does. `watch` displays a run.
 * @typedef {{show: (trace: Bytes) => Promise<void>, watch: (run: import("../run/run.js").Run) => unknown,
 *   viewer: () => import("./run_view.js").RunView | null}} Page
 */

const STEP = 1000; // slider granularity, in events
const PARTS_PER_REQUEST = 2; // how many parts the server sends per request

/**
 * Return a part selector for the run being opened, or null if the run is short or has no parts.
 * @param {Page} page
 */
export async function findLongRun(page) {
  const overview = await fetchOverview();
  return overview.parts?.length ? new LongRun(overview, page) : null;
}

export class LongRun {
  #slider = h("input", { type: "range", step: STEP, list: "long-marks", "aria-label": "Position in the full run" });
  #text = h("output", {});
  #row = h("div", { class: "row", id: "long" }, this.#slider);
  #requested = 0; // the most recently requested event

  /** @param {Overview} overview @param {Page} page */
  constructor(overview, page) {
    this.overview = overview;
    this.page = page;
    const marks = overview.marks.map((seq) => h("option", { value: Math.round(seq / STEP) * STEP }));
    const loadAllButton = h("button", { type: "button", click: () => this.#readAll() }, "Load the full run");
    this.#row.append(h("datalist", { id: "long-marks" }, ...marks), this.#text, loadAllButton);
    this.#slider.max = String(overview.events);
    this.#slider.addEventListener("input", () => this.#describe());
    this.#slider.addEventListener("change", () => this.#go(Number(this.#slider.value)));
  }

  /** Start at the event in the URL. If there isn't one, start at the violation or the first election. */
  async begin() {
    const { events, verdict, marks } = this.overview;
    byId("bar").append(this.#row);
    const event = Number(urlValue("event")) || (verdict === "violated" ? events : (marks[0] ?? 1));
    const trace = await this.#part(event);
    if (trace) await this.page.show(trace);
  }

  /** Continue with the next part when playback reaches the end of this one. */
  draw() {
    const player = this.page.viewer()?.player;
    if (!player || !this.#row.isConnected) return;
    if (player.ended && player.run.count < this.overview.events) {
      player.ended = false;
      void this.#go(player.run.count + 1).then(() => this.page.viewer()?.player.toggle());
    }
  }

  /** @param {number} event */
  async #go(event) {
    const trace = await this.#part(event);
    if (!trace) return;
    try {
      const run = await readTrace(trace, () => {});
      if (event !== this.#requested) return; // the user has since picked a different position
      setUrlValues({ event: String(Math.max(1, event)) });
      this.page.watch(run);
    } catch (error) {
      if (!(error instanceof BadTrace)) throw error;
      setText(this.#text, error.message);
    }
  }

  /** Fetch the part that contains this event. @param {number} event */
  async #part(event) {
    this.#requested = event;
    this.#slider.value = String(event);
    this.#describe();
    const { trace, error = "" } = await openPart(event);
    if (!trace) setText(this.#text, error);
    return trace;
  }

  async #readAll() {
    this.#row.remove();
    const { trace } = await openTrace();
    if (trace) await this.page.show(trace);
  }

  #describe() {
    const { parts, end_s } = this.overview;
    const index = parts.findLastIndex(([before]) => before < Number(this.#slider.value));
    const [from, to] = [parts[index]?.[1] ?? 0, parts[index + PARTS_PER_REQUEST]?.[1] ?? end_s];
    setText(this.#text, `Showing ${duration(from)} to ${duration(to)} of a ${duration(end_s)} run`);
  }
}

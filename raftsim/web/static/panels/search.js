/** Searches a run's events. While a query is active, the Events panel lists the results. */

import { byId, setAttributes, setText } from "../page/dom.js";
import { count } from "../page/number_format.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { BadQuery, parse } from "../run/search_query.js";

/** @typedef {import("../run/player.js").Player} Player */

const SLICE_MS = 12; // how long to search before yielding so that the browser can draw

export class Search {
  /** The query's predicate, or null if there's no query. @type {import("../run/search_query.js").Test | null} */
  #test = null;
  /** The last event that has been tested. */
  #tested = 0;
  #isRunning = false;

  /** @param {Player} player @param {AbortSignal} closed */
  constructor(player, closed) {
    this.player = player;
    this.run = player.run;
    this.closed = closed;
    const field = byId("find");
    const on = (/** @type {Element} */ element, /** @type {string} */ event, /** @type {(event: any) => void} */ act) =>
      element.addEventListener(event, act, { signal: closed });
    on(field, "input", () => this.#start(field.value));
    on(field, "keydown", (event) => {
      if (event.key === "Enter") this.go(event.shiftKey);
      else if (event.key === "Escape") {
        field.blur();
        this.ask("");
      }
    });
    on(byId("previous"), "click", () => this.go(true));
    on(byId("next"), "click", () => this.go(false));
    this.ask(urlValue("find"));
  }

  /** Search as if the user had typed the query. @param {string} query */
  ask(query) {
    byId("find").value = query;
    this.#start(query);
  }

  /** Jump to the next or previous result, wrapping around at either end. @param {boolean} back */
  go(back) {
    const { by } = this.run.markers;
    const seq = this.run.markers.adjacent("hit", this.player.seq, back ? -1 : 1) || by.hit?.at(back ? -1 : 0);
    if (seq) this.player.go(seq);
  }

  /** Test new events in short time slices. */
  async extend() {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.#test && this.#tested < this.run.count && !this.closed.aborted) {
      this.#testSome(this.#test);
      await new Promise((resume) => setTimeout(resume));
    }
    this.#isRunning = false;
    if (!this.#test || this.closed.aborted) return;
    setText(byId("found"), count(this.run.markers.by.hit.length, "event"));
    this.player.changed();
  }

  /** @param {import("../run/search_query.js").Test} test */
  #testSome(test) {
    const { run } = this;
    const { hit } = run.markers.by;
    const isFirst = !hit.length;
    const deadline = performance.now() + SLICE_MS;
    while (this.#tested < run.count && performance.now() < deadline) {
      this.#tested = Math.max(this.#tested, run.first) + 1;
      if (test(run, this.#tested)) hit.push(this.#tested);
    }
    if (isFirst && hit.length) this.player.changed();
  }

  /** @param {string} query */
  #start(query) {
    const { run } = this;
    let errorText = "";
    this.#test = null;
    this.#tested = 0;
    delete run.markers.by.hit;
    try {
      if (query.trim()) this.#test = parse(query, run.names.ids.keys());
    } catch (error) {
      if (!(error instanceof BadQuery)) throw error;
      errorText = error.message;
    }
    if (this.#test) run.markers.by.hit = [];
    setText(byId("found"), errorText);
    setAttributes(byId("find"), { "aria-invalid": errorText ? "true" : null });
    setAttributes(byId("ways"), { hidden: !this.#test });
    if (query !== urlValue("find")) setUrlValues({ find: query });
    this.player.changed();
    void this.extend();
  }
}

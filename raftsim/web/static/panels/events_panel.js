/** Describes the current event and its causes, and lists the run's interesting events. */

import { h, setAttributes, setChildren, setText } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { eventText } from "../run/event_text.js";
import { explanations } from "../run/glossary.js";
import { root } from "../trace/sentences.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("../run/run.js").Run} Run */

const MAX_CAUSES = 40; // how many of the most recent causes to show
const CONTEXT_EVENTS = 40; // how many events to list before and after the current one
const EXPLAINED_EVENTS = 200; // number of initial events in which Raft terminology is explained

export class EventsPanel {
  #drawn = "";
  #drawnEvents = "";
  #origin = 0;
  /** Explanations of the terms that first appear in each event. @type {Map<number, string>} */
  #explained = new Map();

  /**
   * @param {{what: Element, terms: Element, why: HTMLElement, events: HTMLElement}} elements
   * @param {(seq: number, origin?: number) => void} go
   */
  constructor(elements, go) {
    this.what = elements.what;
    this.terms = elements.terms;
    this.why = new EventList(elements.why, (seq) => go(seq, this.#origin));
    this.events = new EventList(elements.events, go);
  }

  /**
   * Draw the panels. For a live cluster, show the latest interesting event, because the rest go by too quickly.
   * @param {Moment} moment
   */
  draw({ run, seen_s, ...moment }) {
    const seq = seen_s ? run.markers.adjacent("interesting", moment.seq + 1, -1) : moment.seq;
    const origin = seen_s ? seq : moment.origin;
    const key = `${run.first} ${seq} ${origin}`;
    this.#drawEvents(run, seq);
    if (key === this.#drawn) return;
    this.#drawn = key;
    this.#origin = origin;
    setText(this.what, eventText(run, seq));
    setText(this.terms, this.#explain(run, seq));
    this.#drawCauses(run, seq, origin);
  }

  /** @param {Run} run @param {number} seq */
  #explain(run, seq) {
    const events = run.markers.by.interesting.slice(0, EXPLAINED_EVENTS);
    if (this.#explained.size < events.length) {
      const texts = explanations(events.map((seq) => eventText(run, seq)));
      this.#explained = new Map(events.map((seq, index) => [seq, texts[index]]));
    }
    return this.#explained.get(seq) ?? "";
  }

  /** Scroll to the current event. This reads the layout, so call it after all other DOM updates. */
  scroll() {
    this.why.scroll();
    this.events.scroll();
  }

  /** @param {Run} run @param {number} seq @param {number} origin */
  #drawCauses(run, seq, origin) {
    const chain = seq ? run.chain(origin) : [];
    const more = `and ${count(chain.length - MAX_CAUSES, "earlier cause")}`;
    const end = chain.length > MAX_CAUSES ? more : chain.length && root(run.event(chain[chain.length - 1]));
    this.why.draw(run, chain.slice(0, MAX_CAUSES), seq, end ? h("li", { class: "root" }, end) : null);
  }

  /** List the interesting events, or the search results. @param {Run} run @param {number} seq */
  #drawEvents(run, seq) {
    const { hit, interesting } = run.markers.by;
    const events = hit ?? interesting;
    const next = events.findIndex((event) => event > seq);
    const current = (next < 0 ? events.length : next) - 1;
    const shown = events.slice(Math.max(0, current - CONTEXT_EVENTS), current + CONTEXT_EVENTS);
    const change = hit ? undefined : run.changes.changeAt(run.markers.adjacent("membership change", seq + 1, -1));
    const key = `${current} ${shown} ${change?.seqs}`;
    if (key === this.#drawnEvents) return;
    this.#drawnEvents = key;
    this.events.draw(run, shown, events[current]);
    this.events.highlight(change?.seqs ?? []);
  }
}

/** A list of events, each a button that jumps to that event. Elements are reused between redraws. */
class EventList {
  /** @type {Map<number, HTMLLIElement>} */
  #items = new Map();
  #knownServers = 0; // the number of servers whose names are known
  #moved = false;
  #focused = false;
  #size = ""; // the list's size when it last scrolled

  /** @param {HTMLElement} list @param {(seq: number) => void} go */
  constructor(list, go) {
    this.list = list;
    this.go = go;
  }

  /** @param {Run} run @param {number[]} events @param {number} current @param {HTMLLIElement | null} [end] */
  draw(run, events, current, end = null) {
    const reusable = run.names.ids.size === this.#knownServers ? this.#items : new Map();
    this.#knownServers = run.names.ids.size;
    this.#items = new Map(events.map((seq) => [seq, reusable.get(seq) ?? eventItem(run, seq, this.go)]));
    for (const [seq, item] of this.#items) {
      setAttributes(item, { class: run.markers.violation?.seq === seq ? "violation" : run.kind(seq) });
      setAttributes(/** @type {Element} */ (item.firstElementChild), { "aria-current": seq === current && "step" });
    }
    this.#focused ||= this.list.contains(document.activeElement);
    this.#moved = true;
    setChildren(this.list, end ? [...this.#items.values(), end] : [...this.#items.values()]);
  }

  /** Mark a membership change's events, which stay in view for as long as they fit. @param {number[]} seqs */
  highlight(seqs) {
    for (const [seq, item] of this.#items) item.classList.toggle("in-change", seqs.includes(seq));
  }

  /** Scroll to the current event, and focus it if the list had the focus. */
  scroll() {
    const { clientWidth: width, clientHeight: height } = this.list; // 0 for a hidden panel, which has no layout
    const size = `${width} ${height}`;
    if (!height || (!this.#moved && size === this.#size)) return;
    this.#size = size;
    const current = /** @type {HTMLElement | null} */ (this.list.querySelector("[aria-current]"));
    if (current) {
      const change = /** @type {HTMLElement | null} */ (this.list.querySelector(".in-change"));
      const fits = change && current.offsetTop + current.offsetHeight - change.offsetTop <= height;
      this.#scrollToRowNear(Math.min(current.offsetTop - height / 3, fits ? change.offsetTop : Infinity), height);
    }
    if (this.#focused && current) current.focus({ preventScroll: true });
    else if (this.#focused) /** @type {HTMLElement} */ (document.activeElement).blur();
    this.#moved = this.#focused = false;
  }

  /** Scroll to the start of a row, so that the top row isn't cut in half. @param {number} offset @param {number} height */
  #scrollToRowNear(offset, height) {
    const rows = /** @type {HTMLElement[]} */ ([...this.list.children]);
    const lastRow = rows[rows.length - 1];
    const maxOffset = lastRow.offsetTop + lastRow.offsetHeight - height;
    const rowOffsets = rows.map((row) => row.offsetTop - rows[0].offsetTop);
    const scrollTop = rowOffsets.find((rowOffset) => rowOffset >= Math.min(offset, maxOffset)) ?? offset;
    // The last rows rarely fill the list exactly, so it needs some blank space at the end to scroll that far.
    // The offsets are rounded, which can hide up to two pixels.
    this.list.style.setProperty("--end-space", `${scrollTop && Math.max(0, scrollTop - maxOffset + 2)}px`);
    this.list.scrollTop = scrollTop;
  }
}

/**
 * Always show milliseconds, even late in a run, so that the events of one election can be told apart.
 * @param {number} time
 */
const clockTime = (time) => (time < 1 ? duration(time) : `${time.toFixed(3)} s`);

/**
 * Return a list item that shows an event's time and description, and jumps to the event when clicked.
 * @param {Run} run @param {number} seq @param {(seq: number) => void} go
 */
export function eventItem(run, seq, go) {
  const time = h("time", {}, run.isBefore(seq) ? "before" : clockTime(run.time(seq)));
  const text = eventText(run, seq);
  const description = h("span", { title: explanations([text])[0] || null }, text);
  return h("li", { class: run.kind(seq) }, h("button", { type: "button", click: () => go(seq) }, time, description));
}

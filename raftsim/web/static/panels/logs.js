/** Shows all servers' logs side by side, aligned by index. A long range of similar entries collapses into one row. */

import { quorumParts } from "../cluster/quorum.js";
import { short } from "../drawing/clients.js";
import { byId, h, setText } from "../page/dom.js";
import { digits } from "../page/number_format.js";
import { logRanges, rows } from "./log_rows.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("./log_rows.js").Cell} Cell */
/** @typedef {import("../cluster/log.js").Place} Place */

const SINGLE_ROWS = 12; // how many of the newest entries get their own row

export class Logs {
  #drawn = "";
  #grown = false;
  #atEnd = true;

  /**
   * @param {HTMLElement} place
   * @param {(query: string) => void} search called when the user clicks an entry, to find its events
   */
  constructor(place, search) {
    this.place = place;
    place.onclick = ({ target }) => {
      const button = target instanceof Element && target.closest("tr")?.querySelector("button");
      if (button) search(button.ariaPressed === "true" ? "" : `entry:${button.value}`);
    };
    place.onscroll = () => (this.#atEnd = place.scrollTop + place.clientHeight >= place.scrollHeight - 4);
  }

  /** @param {Moment} moment */
  draw({ state, axis, place, chosen, run }) {
    const servers = [...state.servers.values()];
    const leader = servers.filter((server) => server.up && server.role === "leader").sort((a, b) => b.term - a.term)[0];
    const showsTruncated = (/** @type {import("../cluster/cluster_state.js").Server} */ { cut }) =>
      cut !== null && axis.isRecent(cut.time, place);
    const entries = rows(logRanges(servers, showsTruncated), SINGLE_ROWS);
    const match = [...state.servers.keys()].map((name) => leader?.match[run.names.ids.get(name) ?? ""] ?? 0);
    const parts = quorumParts([...state.servers.values()], state, run.names);
    setText(byId("majorities"), parts.join("\n"));
    const columns = [...state.servers].map(([name, server]) => [
      name,
      server.up ? server.role : "down",
      chosen === name,
    ]);
    const searched = Number(/(?:^|\s)entry:(\d+)/i.exec(byId("find").value)?.[1]);
    // Servers from other products report their commit index, but not their entries.
    const empty = servers.some(({ commit }) => commit) ? "Log entries aren't available." : "All logs are empty.";
    const drawn = JSON.stringify([columns, entries, match, searched, empty]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    const head = h(
      "tr",
      {},
      h("th", { scope: "col" }, "Index"),
      ...columns.map(([name, role, isChosen]) =>
        h("th", { scope: "col", class: `${role}${isChosen ? " chosen" : ""}` }, String(name)),
      ),
    );
    const body = entries.map(({ from, to, cells }) => {
      const label = from === to ? indexButton(from, from === searched) : `${digits(from)} … ${digits(to)}`;
      const all = cells.map((cell, column) =>
        entry(cell, match[column] >= from && match[column] <= to, (place) =>
          content(run, from === to ? from : 0, place),
        ),
      );
      return h(
        "tr",
        { class: from === to ? null : "many", "data-index": from },
        h("th", { scope: "row" }, label),
        ...all,
      );
    });
    const caption = h("caption", { class: "sr" }, "The term of each entry in each server's log");
    const table = h("table", {}, caption, h("thead", {}, head), h("tbody", {}, ...body));
    this.place.style.setProperty("--rows", String(body.length + 1)); // lets the CSS scale the text to fill a projector
    this.place.style.setProperty("--columns", String(columns.length + 1));
    const buttons = () => [...this.place.querySelectorAll("button")];
    const focused = buttons().find((button) => button === document.activeElement)?.value;
    this.place.replaceChildren(entries.length ? table : h("p", { class: "empty" }, empty));
    buttons()
      .find(({ value }) => value === focused)
      ?.focus({ preventScroll: true });
    this.#grown = true;
  }

  /** Keep the newest entries in view. */
  scroll() {
    if (this.#grown && this.#atEnd) this.place.scrollTop = this.place.scrollHeight;
    this.#grown = false;
  }
}

/**
 * Render an entry's index as a button that searches for its events.
 * @param {number} index @param {boolean} pressed
 */
const indexButton = (index, pressed) =>
  h(
    "button",
    { type: "button", value: index, "aria-pressed": String(pressed), title: "Show this entry's history" },
    digits(index),
  );

/**
 * @param {Cell | null} cell @param {boolean} match whether the leader knows that the logs match up to here
 * @param {(place: Place) => HTMLElement[]} content
 */
function entry(cell, match, content) {
  if (!cell) return h("td", { class: "none" });
  const { term, committed, applied, durable, known, gone } = cell;
  const marks = [committed && "committed", applied && "applied", known && !durable && "volatile", match && "match"];
  const struck = gone === null ? null : h("del", { title: "Just truncated" }, ...content(gone));
  if (!known) return h("td", { class: struck ? "none" : "snapshot" }, struck ?? "snapshot");
  const classes = marks.filter(Boolean).join(" ");
  const spokenStatus = h(
    "span",
    { class: "sr" },
    ` ${committed ? "committed" : "not committed"}${durable ? "" : ", not on disk yet"}`,
  );
  return h("td", { class: `entry t${term % 6} ${classes}` }, struck, ...content(cell), spokenStatus);
}

/**
 * Render an entry's term. In presentation mode, there's also space to show its value above the term.
 * @param {import("../run/run.js").Run} run @param {number} index the entry's index, or 0 for a range
 * @param {Place} place
 */
function content({ variants }, index, place) {
  const term = h("small", {}, place.term + "′".repeat(place.variant));
  if (variants.isConfig(index, place)) return [h("span", { class: "write members" }, "peers"), term];
  const write = variants.text(index, place);
  return write ? [h("span", { class: "write" }, short(write)), term] : [term];
}

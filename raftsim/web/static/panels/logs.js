/** Shows all servers' logs side by side, aligned by index. A long range of similar entries collapses into one row. */

import { quorumParts } from "../cluster/quorum.js";
import { byId, classNames, h, setAttributes, setText } from "../page/dom.js";
import { digits } from "../page/number_format.js";
import { shortKey, shortNames } from "../page/short_text.js";
import { logRanges, rows } from "./log_rows.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("./log_rows.js").Cell} Cell */
/** @typedef {import("../cluster/log.js").Place} Place */

const SINGLE_ROWS = 12; // how many of the newest entries get their own row
const HEADER_LENGTH = 56; // how many characters the server names share in the header
const MAX_INLINE_KEY = 2; // maximum length of a key that each cell repeats
/** Tooltips for the entries that Raft writes itself. @type {Record<string, string>} */
const EXPLANATIONS = {
  members: "The list of the cluster's members",
  "no-op": "An empty entry, or no-op, that a new leader commits to make all earlier entries final",
};

export class Logs {
  #drawn = "";
  #grown = false;
  #atEnd = true;
  #height = 0;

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
    const drawn = JSON.stringify([columns, entries, match, searched, empty, run.names.ids.size]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    const names = shortNames([...state.servers.keys()], Math.max(5, Math.floor(HEADER_LENGTH / servers.length)));
    const keys = entries.map((row) => rowKey(run, row));
    const head = h(
      "tr",
      {},
      h("th", { scope: "col" }, "Index"),
      ...columns.map(([name, role, isChosen]) =>
        h("th", { scope: "col", class: `${role}${isChosen ? " chosen" : ""}`, title: name }, names.get(String(name))),
      ),
    );
    const body = entries.map(({ from, to, cells }, row) => {
      const label = from === to ? indexButton(from, from === searched) : `${digits(from)} … ${digits(to)}`;
      const key = keys[row] && h("span", { class: "key", title: keys[row] }, shortKey(keys[row]));
      const all = cells.map((cell, column) =>
        entry(cell, match[column] >= from && match[column] <= to, (place) =>
          content(run, from === to ? from : 0, place, keys[row]),
        ),
      );
      return h(
        "tr",
        { class: from === to ? null : "many", "data-index": from },
        h("th", { scope: "row" }, h("div", {}, label, key || null)),
        ...all,
      );
    });
    setAttributes(this.place, { "data-keys": keys.some(Boolean) });
    const caption = h("caption", { class: "sr" }, "The value and term of each entry in each server's log");
    const table = h("table", {}, caption, h("thead", {}, head), h("tbody", {}, ...body));
    this.place.style.setProperty("--rows", String(body.length + 1)); // lets the CSS scale the text to fill a projector
    this.place.style.setProperty("--digits", String(digits(entries.at(-1)?.to ?? 0).length));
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
    const { place } = this;
    const isResized = place.clientHeight !== this.#height;
    this.#height = place.clientHeight;
    const table = place.querySelector("table");
    if ((this.#grown || isResized) && this.#atEnd && table) {
      table.style.marginBottom = "";
      place.scrollTop = place.scrollHeight;
      table.style.marginBottom = `${partialRowHeight(table)}px`; // lets that row scroll out of view
      place.scrollTop = place.scrollHeight;
    }
    this.#grown = false;
  }
}

/** Return the visible height of the row that the header partly covers, or 0 if there is none. @param {HTMLTableElement} table */
function partialRowHeight({ rows: [header, ...entries] }) {
  const edge = header.cells[0].getBoundingClientRect().bottom;
  const covered = entries
    .map((row) => row.getBoundingClientRect())
    .find(({ top, bottom }) => top < edge && edge < bottom);
  return covered ? covered.bottom - edge : 0;
}

/**
 * Return the key that a row's newest entry writes, or "" if its cells show the key themselves.
 * @param {import("../run/run.js").Run} run @param {import("./log_rows.js").LogRange} row
 */
function rowKey({ variants }, { from, to, cells }) {
  const entries = from === to ? cells.flatMap((cell) => (cell?.known ? [cell] : [])) : [];
  const keys = entries.sort((a, b) => b.term - a.term).map((cell) => variants.describe(from, cell)?.key ?? "");
  return keys.find((key) => key.length > MAX_INLINE_KEY) ?? "";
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
  if (!known)
    return h(
      "td",
      { class: struck ? "none" : "snapshot" },
      h("div", { class: "cell" }, struck ?? h("span", { class: "write" }, "snapshot")),
    );
  const classes = marks.filter(Boolean).join(" ");
  const spokenStatus = h(
    "span",
    { class: "sr" },
    ` ${committed ? "committed" : "not committed"}${durable ? "" : ", not on disk yet"}`,
  );
  return h(
    "td",
    { class: `entry t${term % 6} ${classes}` },
    h("div", { class: "cell" }, struck, ...content(cell)),
    spokenStatus,
  );
}

/**
 * Render an entry's value and term.
 * @param {import("../run/run.js").Run} run @param {number} index the entry's index, or 0 for a range
 * @param {Place} place @param {string} shownKey the key in the row's header, which the cell doesn't repeat
 */
function content({ variants, changes }, index, place, shownKey) {
  const term = h("small", {}, place.term + "′".repeat(place.variant));
  const write = variants.describe(index, place);
  if (!write) return [term];
  const { kind, key } = write;
  const change = kind === "members" && changes.label(index, place.term);
  const value = change || write.value;
  const title = `${key ? `${key} = ${value}` : change || EXPLANATIONS[kind] || value} (term ${place.term})`;
  const text = key && key !== shownKey ? `${shortKey(key)}=${value}` : value;
  return [h("span", { class: classNames("write", kind, !!change && "change"), title }, text), term];
}

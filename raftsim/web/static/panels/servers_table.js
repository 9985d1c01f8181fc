/** Shows every server's state in a table, for screen readers and for anyone who wants exact numbers. */

import { serverStatus, statusText } from "../drawing/server_status.js";
import { h, setText } from "../page/dom.js";
import { duration } from "../page/number_format.js";

/** @typedef {import("../run/player.js").Moment} Moment */

const COLUMNS = ["Server", "State", "Term", "Leader", "Last index", "Committed", "Applied", "Last contact"];

/**
 * Another product's server reports a commit index but no entries.
 * @param {import("../cluster/cluster_state.js").Server} server
 */
const isLogKnown = ({ seen, commit, log }) => seen !== "down" && (!commit || log.last > 0);

export class ServersTable {
  /** The table's cells, by row and then column. @type {HTMLTableCellElement[][]} */
  #cells = [];

  /** @param {Element} container */
  constructor(container) {
    this.container = container;
  }

  /** @param {Moment} moment */
  draw(moment) {
    const { state, run, time } = moment;
    if (this.#cells.length !== state.servers.size) this.#build(state.servers.size);
    const rows = [...state.servers].map(([name, server]) => [
      name,
      statusText(server, serverStatus(name, moment)),
      server.seen === "down" ? "unknown" : server.term,
      server.leader === null ? "none" : run.names.of(server.leader),
      isLogKnown(server) ? server.log.last : "unknown",
      server.seen === "down" ? "unknown" : server.commit,
      isLogKnown(server) ? server.applied : "unknown",
      server.up ? `${duration(time - server.heard)} ago` : "",
    ]);
    for (const [row, texts] of rows.entries()) {
      for (const [column, text] of texts.entries()) setText(this.#cells[row][column], String(text));
    }
  }

  /**
   * Build the table. The elements need explicit roles because the CSS lays them out as blocks, which removes their
   * implicit table roles.
   * @param {number} servers
   */
  #build(servers) {
    const cell = (/** @type {string} */ title, /** @type {number} */ column) =>
      column ? h("td", { role: "cell", "data-title": title }) : h("th", { scope: "row", role: "rowheader" });
    this.#cells = Array.from({ length: servers }, () => COLUMNS.map(cell));
    const head = COLUMNS.map((title) => h("th", { scope: "col", role: "columnheader" }, title));
    const rows = [head, ...this.#cells].map((cells) => h("tr", { role: "row" }, ...cells));
    this.container.replaceChildren(
      h("table", { role: "table" }, h("caption", {}, "Server status at this point"), ...rows),
    );
  }
}

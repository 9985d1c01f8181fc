/** Maps ids of servers to names. Messages and configurations have ids only. */
export class Names {
  /** Ids by name, in the order in which the names became known. @type {Map<string, string>} */
  ids;
  /** @type {Map<string, string>} */
  #names;

  /** @param {Record<string, string>} servers the first servers: name to id */
  constructor(servers) {
    this.ids = new Map(Object.entries(servers));
    this.#names = new Map(Object.entries(servers).map(([name, id]) => [id, name]));
  }

  /**
   * Learns the id of a server that was added later from a message that it sends or receives.
   * @param {import("./trace_format.js").TraceEvent} event
   */
  learn({ kind, node, fields }) {
    if ((kind === "send" || kind === "deliver") && !this.ids.has(node)) {
      const id = kind === "send" ? fields.src : fields.dst;
      this.ids.set(node, id);
      this.#names.set(id, node);
    }
  }

  /** @param {string} id */
  of(id) {
    return this.#names.get(id) ?? id;
  }

  /** @param {readonly string[]} ids */
  all(ids) {
    return ids.map((id) => this.of(id)).join(", ") || "none";
  }
}

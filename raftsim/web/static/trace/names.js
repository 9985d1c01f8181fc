/** Maps server IDs to names, since messages and configurations contain only IDs. */
export class Names {
  /** Server IDs keyed by name, in the order that the servers were first seen. @type {Map<string, string>} */
  ids;
  /** @type {Map<string, string>} */
  #names;

  /** @param {Record<string, string>} servers the initial servers' IDs, keyed by name */
  constructor(servers) {
    this.ids = new Map(Object.entries(servers));
    this.#names = new Map(Object.entries(servers).map(([name, id]) => [id, name]));
  }

  /**
   * Learn the ID of a newly added server from a message that it sends or receives.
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

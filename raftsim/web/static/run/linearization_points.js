/**
 * Determines when each client request took effect, as far as the trace shows. A write takes effect when its entry is
 * first committed on any server. A read takes effect at the earliest point when its result was current.
 */

/**
 * A request.
 *
 * - `to` is 0 while the request is pending.
 * - `asks` is "read" or "write" for a client request. It's empty for a request from an operator or another server.
 * - `effect` is the event where the request took effect, or 0 if that's unknown.
 * - `says` is the request's label in the diagram, such as "x = 5". It's empty if the label would be too long.
 * - `answer` is the response's label. It's empty until there's a response, and stays empty if the server crashed.
 * - `client` is the client that sends the request in the diagram.
 * @typedef {{node: string, from: number, to: number, outcome: string, asks: string, stale: boolean, effect: number,
 *   says: string, answer: string, client: number}} Call
 */

const CAPACITY = 10_000; // how many events and session commands to keep (up to twice this many may be stored)
const SESSION = "c194"; // the prefix of a session command

/** A map that evicts its oldest keys. @template K, V */
class Recent {
  /** @type {Map<K, V>} */
  #new = new Map();
  /** @type {Map<K, V>} */
  #old = new Map();

  /** @param {K} key */
  get(key) {
    return this.#new.get(key) ?? this.#old.get(key);
  }

  /** @param {K} key @param {V} value */
  set(key, value) {
    // Deleting keys individually is slow, because a Map has to skip over deleted keys to find its oldest one.
    if (this.#new.size >= CAPACITY) [this.#old, this.#new] = [this.#new, new Map()];
    this.#new.set(key, value);
  }
}

export class LinearizationPoints {
  /** The events where the highest commit index in the cluster advanced. @type {{seq: number, index: number}[]} */
  #commits = [];
  /** Each server's last applied index. @type {Map<string, number>} */
  #applied = new Map();
  /**
   * Maps events to log indexes. This covers applying an entry, the response, and the message that forwards the
   * response.
   * @type {Recent<number, number>}
   */
  #entries = new Recent();
  /** The index where each session command first appeared. Duplicates have no effect. @type {Recent<string, number>} */
  #firstIndexes = new Recent();

  /** @param {import("../trace/trace_format.js").TraceEvent} event */
  note({ seq, node, kind, cause, fields }) {
    if (kind === "commit") {
      if (fields.index > (this.#commits.at(-1)?.index ?? 0)) this.#commits.push({ seq, index: fields.index });
    } else if (kind === "restore") this.#applied.set(node, fields.index);
    else if (kind === "apply") {
      const [index, { data }] = fields;
      this.#applied.set(node, index);
      this.#entries.set(seq, this.#firstIndex(index, data));
    } else if (kind === "deliver" || kind === "outcome") {
      const index = this.#entries.get(cause ?? 0);
      if (index) this.#entries.set(seq, index);
    }
  }

  /**
   * Return the event where a request took effect, or 0 if that's unknown. Event `seq` is the request's successful
   * response.
   * @param {Call} call @param {number} seq
   */
  of({ node, from, asks, stale }, seq) {
    const isRead = asks === "read";
    const index = isRead ? this.#applied.get(node) : this.#entries.get(seq);
    if (!index || !asks || stale) return 0;
    const effect = Math.max(from, this.#committed(index));
    // Either a bug made the response stale, or an earlier copy of the command already took effect.
    const isOutdated = this.#committed(isRead ? index + 1 : index) < from;
    return isOutdated || effect > seq ? 0 : effect;
  }

  /**
   * Count the entries committed in each bucket of the run. Entries committed before the first event aren't counted.
   * @param {(seq: number) => number} bucketOf returns an event's bucket number @param {number} bucketCount
   */
  counts(bucketOf, bucketCount) {
    const counts = new Array(bucketCount).fill(0);
    for (let position = 1; position < this.#commits.length; position++) {
      const { seq, index } = this.#commits[position];
      counts[bucketOf(seq)] += index - this.#commits[position - 1].index;
    }
    return counts;
  }

  /** Discard the commits that are older than this event. @param {number} first */
  forget(first) {
    this.#commits.splice(0, bisect(this.#commits, ({ seq }) => seq > first) - 1);
  }

  /** Return the event where this entry was first committed. @param {number} index */
  #committed(index) {
    return this.#commits[bisect(this.#commits, (commit) => commit.index >= index)]?.seq ?? Number.POSITIVE_INFINITY;
  }

  /** @param {number} index @param {unknown} data */
  #firstIndex(index, data) {
    if (typeof data !== "string" || !data.startsWith(SESSION)) return index;
    const first = this.#firstIndexes.get(data) ?? index;
    this.#firstIndexes.set(data, first);
    return first;
  }
}

/**
 * Return the index of the first item that satisfies `predicate`, using binary search. All later items must satisfy it
 * too.
 * @template T @param {T[]} items @param {(item: T) => boolean} predicate
 */
function bisect(items, predicate) {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (predicate(items[middle])) high = middle;
    else low = middle + 1;
  }
  return low;
}

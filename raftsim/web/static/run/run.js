/**
 * Stores all the events in a run and computes the cluster's state after any of them.
 *
 * Each event is stored as its raw line plus a few extracted values, and is parsed again on demand. The state is copied
 * at the start of each part of the run, so the state after any event can be computed from a nearby copy. A live run
 * discards its oldest parts.
 */

import { applyEvent } from "../cluster/apply_event.js";
import { copyState, initialState } from "../cluster/cluster_state.js";
import { EntryVariants } from "../cluster/log.js";
import { zonesOf } from "../cluster/server_groups.js";
import { HEARTBEAT, messageLetter } from "../trace/messages.js";
import { Names } from "../trace/names.js";
import {
  BadTrace,
  checkedEvent,
  MAX_SERVERS,
  parseHeader,
  parseLine,
  TOO_MANY_SERVERS,
} from "../trace/trace_format.js";
import { Leadership } from "./leadership.js";
import { Lines, PART } from "./lines.js";
import { MembershipChanges } from "./membership_changes.js";
import { ServerHistory } from "./server_history.js";
import { TimelineMarkers } from "./timeline_markers.js";

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/** @typedef {import("../cluster/cluster_state.js").State} State */
/**
 * The columns of the event table. For a send event, `letter` is the message's letter, and `arrival` is the event where
 * the message was delivered or dropped (0 if there isn't one).
 * @typedef {{time: number[], node: string[], kind: string[], letter: string[], cause: number[],
 *   arrival: number[]}} Rows
 */

const CACHE_SIZE = 4096; // how many parsed events to cache
const AGENT_TIER = /(^|[{,])\s*["']?tier["']?\s*:\s*["']?agent\b/m;

export class Run {
  /** The trace's last line, or null until it has been read. @type {import("../trace/trace_format.js").Ending | null} */
  ending = null;
  /** The last event before the available part of the run, or 0 if nothing has been discarded. */
  first = 0;
  variants = new EntryVariants();
  /** Whether this is the history of a cluster that has stopped responding. */
  lost = false;
  /**
   * The events from `first` onward, stored by column because a million objects would use too much memory.
   * @type {Rows}
   */
  #rows = { time: [0], node: [""], kind: [""], letter: [""], cause: [0], arrival: [0] };
  #lines = new Lines();
  #startTime = 0; // the time of event 1
  /** The state at the start of each part. @type {State[]} */
  #keyframes;
  /** @type {State} */
  #state; // the state after the most recently requested event
  /** @type {State} */
  #newest;
  /** @type {Map<number, TraceEvent>} */
  #events = new Map();

  /**
   * @param {string} firstLine @param {boolean} [served] whether the trace comes from a running cluster
   * @param {boolean} [isSimulated] whether that cluster is simulated, which a header without a scenario doesn't show
   */
  constructor(firstLine, served = false, isSimulated = false) {
    this.served = served;
    this.header = parseHeader(firstLine);
    this.names = new Names(this.header.servers);
    this.zones = zonesOf(this.header.scenario);
    const isFromLiveServers =
      !isSimulated && Boolean(this.header.version) && !this.header.file && !this.header.scenario;
    /** Whether messages can be lost without a `drop` event, as they are when an agent's connection breaks. */
    this.omitsLosses = isFromLiveServers || AGENT_TIER.test(this.header.scenario);
    this.changes = new MembershipChanges(this.names);
    this.markers = new TimelineMarkers();
    this.history = new ServerHistory();
    this.leadership = new Leadership();
    this.#newest = initialState(this.names.ids.keys(), this.header.lease_s);
    if (this.header.so_far) this.#startMidRun(this.header.so_far);
    this.#keyframes = [copyState(this.#newest)];
    this.#state = copyState(this.#newest);
  }

  /** Start in the middle of a long run. @param {import("../trace/trace_format.js").SoFar} so_far */
  #startMidRun({ before, time, events }) {
    for (const [node, kind, fields] of events) {
      const event = checkedEvent({ time, seq: before, node, kind, cause: null, fields }, before, time);
      applyEvent(this.#newest, event, this.variants);
      this.changes.note(event, this.#newest);
      this.history.note(event);
      this.leadership.note(event);
    }
    this.first = this.#newest.seq = before;
    this.#rows.time[0] = time;
  }

  /** The state after the last event. */
  get present() {
    return this.#newest;
  }

  /** The scenario's name. */
  get title() {
    return /^name:\s*(\S+)/m.exec(this.header.scenario)?.[1] ?? this.header.file;
  }

  /** Whether the cluster is still running. */
  get live() {
    return this.served && !this.ending;
  }

  /** Whether every event in the run has been loaded. */
  get complete() {
    return this.ending !== null && !this.header.so_far;
  }

  /** The number of the last event. */
  get count() {
    return this.first + this.#rows.time.length - 1;
  }

  /** The time of the last event, in seconds since the start of the run. */
  get end() {
    return this.#rows.time[this.#rows.time.length - 1];
  }

  /** Add the next line of the trace. Throws BadTrace if it's invalid. @param {string} line */
  add(line) {
    if (this.ending) throw new BadTrace("unexpected data after the end of the trace");
    const seq = this.count + 1;
    const record = parseLine(line, seq, this.end);
    if ("ending" in record) {
      this.ending = record.ending;
      this.markers.end(record.ending, this);
      return;
    }
    const { event } = record;
    const { time, node, kind, fields } = event;
    const cause = event.cause ?? 0;
    if (seq === 1) this.#startTime = this.#rows.time[0] = time; // a browser that connects late has no earlier history
    this.names.learn(event);
    applyEvent(this.#newest, event, this.variants);
    if (this.#newest.servers.size > MAX_SERVERS) throw new BadTrace(TOO_MANY_SERVERS);
    if (seq % PART === 0) this.#keyframes.push(copyState(this.#newest));
    const letter = kind === "send" ? this.#letter(fields, cause) : "";
    const rows = this.#rows;
    this.#lines.push(line);
    rows.time.push(time);
    rows.node.push(node);
    rows.kind.push(kind);
    rows.letter.push(letter);
    rows.cause.push(cause);
    rows.arrival.push(0);
    if ((kind === "deliver" || kind === "drop") && cause > this.first) rows.arrival[cause - this.first] ||= seq;
    this.changes.note(event, this.#newest);
    this.markers.note(event, this.changes.milestones.has(seq));
    this.history.note(event);
    this.leadership.note(event);
  }

  /** Discard the parts that ended before this time. @param {number} time */
  forget(time) {
    const parts = Math.floor((this.seqAt(time) - this.first) / PART);
    if (parts < 1) return;
    for (const column of Object.values(this.#rows)) column.splice(0, parts * PART);
    this.#lines.forget(parts);
    this.#keyframes.splice(0, parts);
    this.first += parts * PART;
    this.changes.forget(this.first);
    this.markers.forget(this.first);
    this.history.forget(this.first);
    this.leadership.forget(this.time(this.first));
  }

  /**
   * Return a message's letter. A reply to a heartbeat uses the heartbeat's letter.
   * @param {any} message @param {number} cause
   */
  #letter(message, cause) {
    const { letter, cause: causes } = this.#rows;
    const isReply = message.type === "AppendReply" && cause > this.first;
    const requestLetter = isReply && letter[causes[cause - this.first] - this.first];
    return requestLetter === HEARTBEAT ? HEARTBEAT : messageLetter(message);
  }

  /** Return an event's raw line. @param {number} seq */
  line(seq) {
    return this.#lines.at(seq - this.first - 1);
  }

  /** @param {number} seq */
  time(seq) {
    return this.#rows.time[seq - this.first];
  }

  /** @param {number} seq */
  node(seq) {
    return this.#rows.node[seq - this.first];
  }

  /** @param {number} seq */
  kind(seq) {
    return this.#rows.kind[seq - this.first];
  }

  /** @param {number} seq */
  letter(seq) {
    return this.#rows.letter[seq - this.first];
  }

  /** @param {number} seq */
  arrival(seq) {
    return this.#rows.arrival[seq - this.first] ?? 0;
  }

  /**
   * Return whether this event only describes the initial state of a running cluster's retained history. Such an event
   * may actually have happened at any time up to its timestamp.
   * @param {number} seq
   */
  isBefore(seq) {
    return this.served && this.#startTime > 0 && this.time(seq) === this.#startTime;
  }

  /** Return the last event at or before this time, or the earliest event if there isn't one. @param {number} time */
  seqAt(time) {
    let [low, high] = [this.first, this.count];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.time(middle) <= time) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** @param {number} seq greater than `first` and at most `count` @returns {TraceEvent} */
  event(seq) {
    let event = this.#events.get(seq);
    if (!event) {
      if (this.#events.size >= CACHE_SIZE) this.#events.clear();
      event = /** @type {TraceEvent} */ (JSON.parse(this.line(seq)));
      this.#events.set(seq, event);
    }
    return event;
  }

  /** Return the state after event `seq`. The next call may modify the returned object. @param {number} seq */
  stateAfter(seq) {
    const nearest = this.#keyframes[Math.floor((seq - this.first) / PART)];
    if (this.#state.seq > seq || this.#state.seq < nearest.seq) this.#state = copyState(nearest);
    for (let next = this.#state.seq + 1; next <= seq; next++) applyEvent(this.#state, this.event(next), this.variants);
    return this.#state;
  }

  /** Return an event followed by its chain of causes. @param {number} seq @returns {number[]} */
  chain(seq) {
    const chain = [];
    for (let cause = seq; cause > this.first; cause = this.#rows.cause[cause - this.first]) chain.push(cause);
    return chain;
  }
}

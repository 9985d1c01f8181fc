/**
 * Follows each membership change from its request, through its log entries, to its response.
 *
 * Reports find the same milestones in raftsim/trace/membership_changes.py.
 */

import { at, CONFIG } from "../cluster/log.js";
import { addresses, copiesOf, stepsBetween } from "../cluster/membership.js";
import { requestedSteps } from "../trace/membership_requests.js";
import { phrase, printable } from "../trace/sentences.js";

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/** @typedef {import("../cluster/cluster_state.js").State} State */
/** @typedef {import("../cluster/cluster_state.js").Server} Server */
/** @typedef {import("../cluster/membership.js").Step} Step */
/**
 * The event that ended the wait for an entry, and the servers' copies at that moment.
 * @typedef {{seq: number, node: string, copies: import("../cluster/membership.js").Copy[]}} Decision
 */
/**
 * A configuration entry, which `leader` appended at event `seq`.
 *
 * `before` is the configuration before the whole change. An entry that's `rolledBack` can still be `committed` later,
 * if the next leader has the entry but not its rollback.
 * @typedef {{change: Change, seq: number, leader: string, index: number, term: number, steps: Step[],
 *   stage: "single" | "joint" | "final" | "rollback", before: any, config: any, voters: {before: number, after: number},
 *   committed?: Decision, rolledBack?: Decision, discarded?: Decision}} Entry
 */
/**
 * A change has no `request` if the cluster started it. `handler` is the last server that the request reached. A
 * response has no `outcome` if the server went down first. `seqs` lists the change's milestones.
 * @typedef {{steps: Step[], seqs: number[], entries: Entry[],
 *   request?: {seq: number, node: string, handler: string, fields: any}, response?: {seq: number, outcome: any}}} Change
 */
/** @typedef {{first: number, last: number, entry: Entry}} Replication the events to show in slow motion */

const REPLICATION_S = 0.5; // how long slow motion waits for an entry to commit
const MAX_ENTRIES = 10_000; // how many entries to label before evicting the oldest
const MAX_WAITING = 100; // how many requests and uncommitted entries to follow, since a trace may omit their ends

export class MembershipChanges {
  /** Keyed by event number, in order. @type {Map<number, {change: Change, node: string, kind: string, values: any}[]>} */
  milestones = new Map();
  /** @type {Replication[]} */
  replications = [];
  /** Keyed by index and term. Entries from before the run only have a label. @type {Map<string, Entry | Pick<Entry, "stage" | "steps">>} */
  #entries = new Map();
  /** @type {Entry[]} */
  #undecided = [];
  /** The changes that await a response, keyed by server and request number. @type {Map<string, Change>} */
  #open = new Map();
  /** Each server's last `config` event. @type {Map<string, {index: number, config: any}>} */
  #configs = new Map();
  #slowUntil = -1;

  /** @param {import("../trace/names.js").Names} names */
  constructor(names) {
    this.names = names;
  }

  /** Return the change that this event is a milestone of. @param {number} seq */
  changeAt(seq) {
    return this.milestones.get(seq)?.at(-1)?.change;
  }

  /** @param {TraceEvent} event @param {State} state the state after the event */
  note(event, state) {
    const { node, kind, cause, fields } = event;
    const server = state.servers.get(node);
    if (!server) return;
    if (kind === "request" && cause === null) this.#request(event);
    else if (kind === "deliver" && fields.type === "Relay") this.#forward(event);
    else if (kind === "config") this.#configure(event, server, state);
    else if (kind === "commit" && fields.role === "leader") this.#commit(event, server, state);
    else if (kind === "outcome") this.#respond(event);
    else if (kind === "crash" || kind === "start") this.#abandonRequests(event);
    if (kind === "start") this.#labelStoredEntries(fields);
    if (event.time <= this.#slowUntil) this.#extendReplication(event);
  }

  /** Return an entry's label, such as "remove n1", or "" if it has none. @param {number} index @param {number} term */
  label(index, term) {
    const entry = this.#entries.get(`${index} ${term}`);
    return entry ? printable(phrase("entry", entry.stage, entry, this.names)) : "";
  }

  /** Describe an event's part in a change, or return "" if it has none. @param {number} seq */
  sentence(seq) {
    const sentences = this.milestones
      .get(seq)
      ?.map(({ node, kind, values }) => `${node} ${phrase("milestone", kind, values, this.names)}`);
    return sentences ? printable(sentences.join(". ")) : "";
  }

  /** Discard the milestones up to and including this event. @param {number} first */
  forget(first) {
    for (const seq of this.milestones.keys()) if (seq <= first) this.milestones.delete(seq);
    this.replications = this.replications.filter((replication) => replication.first > first);
  }

  /** @param {TraceEvent} event @param {Change} change @param {string} kind @param {any} values */
  #mark({ seq, node }, change, kind, values) {
    this.milestones.set(seq, [...(this.milestones.get(seq) ?? []), { change, node, kind, values }]);
    change.seqs.push(seq);
  }

  /** @param {TraceEvent} event */
  #request(event) {
    const { seq, node, fields } = event;
    const steps = requestedSteps(fields[1]);
    if (!steps.length) return;
    const change = { steps, seqs: [], entries: [], request: { seq, node, handler: node, fields: fields[1] } };
    setLimited(this.#open, `${node} ${fields[0]}`, change, MAX_WAITING);
    this.#mark(event, change, "request", { steps });
  }

  /** Move a forwarded request to the end of the leader's line. @param {TraceEvent} event */
  #forward({ node, fields }) {
    for (const [key, change] of this.#open) {
      const { request } = change;
      if (request?.node !== this.names.of(fields.src) || request.handler === node) continue;
      if (!isSame(request.fields, fields.request)) continue;
      request.handler = node;
      this.#open.delete(key);
      this.#open.set(key, change);
      return;
    }
  }

  /** @param {TraceEvent} event */
  #respond(event) {
    const [number, outcome] = event.fields;
    const key = `${event.node} ${number}`;
    const change = this.#open.get(key);
    if (!change) return;
    this.#open.delete(key);
    change.response = { seq: event.seq, outcome };
    this.#mark(event, change, "response", { steps: change.steps, outcome });
  }

  /** @param {TraceEvent} event */
  #abandonRequests({ seq, node }) {
    for (const [key, change] of this.#open) {
      if (change.request?.node !== node) continue;
      change.response = { seq, outcome: null };
      this.#open.delete(key);
    }
  }

  /** @param {TraceEvent} event @param {Server} server @param {State} state */
  #configure(event, server, state) {
    const { seq, node, fields } = event;
    const { index, config } = fields;
    const previous = this.#configs.get(node);
    this.#configs.set(node, fields);
    // Servers from other products report their configuration, but not their logs.
    if (!previous || server.role !== "leader" || index <= previous.index || !server.log.last) return;
    if (index <= server.commit) return; // some libraries only adopt a configuration after it commits
    const parent = this.#entryOn(server, previous.index);
    const stage = this.#stageOf(config, server.commit, parent);
    const first = stage === "rollback" || stage === "final" ? parent : undefined;
    const before = first?.before ?? previous.config;
    const steps = first?.steps ?? stepsBetween(before, config);
    if (!steps.length) return;
    const change = first?.change ?? this.#changeFor(node, steps, before);
    const voters = { before: before.voters.length, after: config.voters.length };
    /** @type {Entry} */
    const entry = { change, seq, leader: node, index, term: server.term, stage, steps, before, config, voters };
    change.entries.push(entry);
    setLimited(this.#entries, `${index} ${server.term}`, entry, MAX_ENTRIES);
    this.#undecided = [...this.#undecided, entry].slice(-MAX_WAITING);
    if (first && stage === "rollback") this.#rollBack(first, entry, event, state);
    this.#mark(event, change, "proposal", entry);
    this.replications.push({ first: seq, last: seq, entry });
    this.#slowUntil = event.time + REPLICATION_S;
  }

  /** @param {Entry} entry @param {Entry} rollback @param {TraceEvent} event @param {State} state */
  #rollBack(entry, rollback, event, state) {
    // A deposed leader can roll back after its successor has decided.
    const decision = entry.committed ?? entry.discarded;
    if (decision) rollback.discarded = this.#decide(rollback, { ...event, node: decision.node }, state);
    else entry.rolledBack = this.#decide(entry, event, state);
  }

  /** @param {any} config @param {number} commit @param {Entry} [parent] the previous entry @returns {Entry["stage"]} */
  #stageOf(config, commit, parent) {
    if (parent && parent.index > commit && isSame(config, parent.before)) return "rollback";
    if (parent?.stage === "joint") return "final";
    return config.outgoing.length ? "joint" : "single";
  }

  /**
   * Return the change of the leader's oldest request for these steps, or else a change without a request.
   * @param {string} leader @param {Step[]} steps @param {any} before @returns {Change}
   */
  #changeFor(leader, steps, before) {
    const known = addresses(before);
    const asksFor = (/** @type {Change} */ change, /** @type {Step} */ [op, id]) =>
      change.steps.some(
        ([asked, server]) =>
          (server === id || server === known.get(id)) &&
          (asked === op || (asked === "non-voter" && (op === "add" || op === "demote"))),
      );
    const waiting = [...this.#open.values()].filter(
      (change) => !change.entries.length && steps.every((step) => asksFor(change, step)),
    );
    // A server whose forwarded request was refused handles it itself if it becomes the leader.
    const change =
      waiting.find(({ request }) => request?.handler === leader) ??
      waiting.find(({ request }) => request?.node === leader);
    if (change?.request) change.request.handler = leader;
    return change ?? { steps, seqs: [], entries: [] };
  }

  /**
   * Decide the open entries. A new leader's first commit covers its whole log, and rules out all others.
   * @param {TraceEvent} event @param {Server} leader @param {State} state
   */
  #commit(event, leader, state) {
    if (!this.#undecided.length) return;
    const entry = this.#entryOn(leader, leader.configIndex);
    for (const other of this.#undecided.filter((other) => other !== entry && other.term < event.fields.term)) {
      const decision = this.#decide(other, event, state);
      if (at(leader.log, other.index)?.term === other.term) other.committed = decision;
      else if (entry || leader.configIndex < other.index) other.discarded = decision;
      if (other.discarded && other.change !== entry?.change) this.#mark(event, other.change, "discard", other);
    }
    if (!entry || entry.committed || entry.index > event.fields.index) return;
    entry.committed = this.#decide(entry, event, state);
    this.#mark(event, entry.change, "commit", entry);
  }

  /** Stop waiting for an entry. @param {Entry} entry @param {TraceEvent} event @param {State} state @returns {Decision} */
  #decide(entry, { seq, node }, state) {
    this.#undecided = this.#undecided.filter((other) => other !== entry);
    return { seq, node, copies: copiesOf(entry, state, this.names) };
  }

  /** @param {Server} server @param {number} index */
  #entryOn({ log }, index) {
    const entry = this.#entries.get(`${index} ${at(log, index)?.term}`);
    return entry && "change" in entry ? entry : undefined;
  }

  /** @param {TraceEvent} event */
  #extendReplication({ seq, kind }) {
    const replication = this.replications.at(-1);
    if (!replication) return;
    const { committed, change } = replication.entry;
    const isProgress = !committed && (kind === "write" || kind === "synced");
    if (isProgress || change.seqs.at(-1) === seq) replication.last = seq;
  }

  /** Label the entries that a server already had when the run started. @param {any} restored */
  #labelStoredEntries({ entries, base_index, snapshot }) {
    let before = null;
    for (const [offset, { kind, term, data }] of entries.entries()) {
      const index = base_index + 1 + offset;
      if (snapshot?.index === index - 1) before = snapshot.config;
      if (kind !== CONFIG || typeof data === "string") continue;
      const steps = before ? stepsBetween(before, data) : [];
      const key = `${index} ${term}`;
      if (steps.length && !this.#entries.has(key))
        setLimited(this.#entries, key, { stage: "single", steps }, MAX_ENTRIES);
      before = data;
    }
  }
}

/** @param {unknown} a @param {unknown} b */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/** Add an item, evicting the oldest. @template T @param {Map<string, T>} map @param {string} key @param {T} item @param {number} limit */
function setLimited(map, key, item, limit) {
  map.set(key, item);
  if (map.size > limit) map.delete(map.keys().next().value ?? "");
}

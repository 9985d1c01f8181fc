/** Indexes the events that the user can jump to: elections, terms, commits, faults, and invariant violations. */

import { INVARIANTS } from "../trace/invariants.js";
import { CAPTIONS } from "../trace/trace_format.js";
import { Elections } from "./elections.js";

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/**
 * The subset of `Run` that this module needs.
 * @typedef {{seqAt(time: number): number, time(seq: number): number, kind(seq: number): string, node(seq: number):
 *   string}} Events
 */
/** @typedef {{invariant: string, time: number, sentence: string, seq: number}} Violation */
/** @typedef {{problem: string, time: number, seq: number}} Failure */

const FAULT_KINDS = new Set(["fault", "crash", "pause", "resume", "error", "halt", "wipe", "memory"]);
const HIGHLIGHT_KINDS = new Set([...FAULT_KINDS, "start", "restore"]);
const PRECISION_S = 1e-6; // precision of a violation's time in the trace
const VIOLATION = /^invariant (.+?), at ([\d.]+) s: (.*)$/s;
const LATER = "later in this run: "; // starts the reason in a part of a long trace
const STATE = ". State: "; // precedes the servers' states in a reason

export class TimelineMarkers {
  /**
   * The event numbers for each kind of marker, in order. `hit` holds the current search results.
   * @type {Record<string, number[]>}
   */
  by = {
    election: [],
    term: [],
    commit: [],
    fault: [],
    violation: [],
    interesting: [],
    caption: [],
    "membership change": [],
    "request fault": [],
  };
  /** @type {Violation | null} */
  violation = null;
  /** The scenario's own check that ended the run, such as a condition. @type {Failure | null} */
  failure = null;
  elections = new Elections();
  /** Dropped messages, keyed by reason. @type {Map<string, number[]>} */
  lost = new Map();
  /**
   * Extra fields for an event's description that come from earlier events, keyed by event number.
   *
   * `refusals` holds each voter's reason for rejecting a candidate that then became a follower. `unanswered` is the
   * request that was pending when a client's connection closed.
   * @type {Map<number, {refusals?: Record<string, string>, unanswered?: string}>}
   */
  details = new Map();
  /** Pending client requests, keyed by client and connection. @type {Map<string, string>} */
  #requests = new Map();
  /** @type {Set<string>} */
  #responsesInFlight = new Set();
  /** The vote rejections that each current candidate has received. @type {Map<string, Record<string, string>>} */
  #refusals = new Map();
  #term = 0;
  #lastCutTime = -1; // time of the previous event if it was a link cut
  #isAnyCut = false;
  #committer = ""; // the server that committed, if the last interesting event was a commit
  /** @type {Map<string, string>} */
  #roles = new Map();

  /** @param {TraceEvent} event @param {boolean} [isMilestone] whether it's part of a membership change */
  note(event, isMilestone = false) {
    const { seq, time, node, kind, fields } = event;
    const { by } = this;
    this.elections.note(event);
    let isHighlight = HIGHLIGHT_KINDS.has(kind);
    if (kind === "role") {
      isHighlight = fields.role !== (this.#roles.get(node) ?? "follower");
      this.#roles.set(node, fields.role);
      this.#endCandidacy(seq, node, fields.role);
      if (fields.role === "leader") by.election.push(seq);
      if (fields.term > this.#term) by.term.push(seq);
      this.#term = Math.max(this.#term, fields.term);
    } else if (kind === "commit" && fields.role === "leader") {
      by.commit.push(seq);
      isHighlight = true;
    } else if (kind === "outcome") isHighlight = fields[1].kind !== "ok";
    else if (kind === "deliver" && fields.type === "VoteReply" && fields.reason) {
      const refusals = this.#refusals.get(node);
      if (refusals) refusals[fields.src] = fields.reason;
    } else if (fields?.type === "Packet" && kind !== "duplicate") isHighlight = this.#losesRequest(event);
    const verb = kind === "fault" ? fields[0] : "";
    if (CAPTIONS.has(verb)) {
      by.caption.push(seq);
      return;
    }
    if (verb === "heal" && !this.#isAnyCut) return; // there was nothing to heal
    if (verb === "cut" && time === this.#lastCutTime) {
      by.fault.pop(); // when several links are cut simultaneously, keep only the last event
      by.interesting.pop();
    }
    this.#lastCutTime = verb === "cut" ? time : -1;
    this.#isAnyCut = verb === "cut" || (this.#isAnyCut && verb !== "heal");
    if (FAULT_KINDS.has(kind)) by.fault.push(seq);
    if (verb === "request" && fields.length === 5) by["request fault"].push(seq);
    if (kind === "drop") {
      const drops = this.lost.get(fields[1]);
      if (drops) drops.push(seq);
      else this.lost.set(fields[1], [seq]);
    }
    if (isMilestone) {
      by["membership change"].push(seq);
      by.interesting.push(seq);
      this.#committer = "";
      return;
    }
    const isRepeatedCommit = kind === "commit" && node === this.#committer;
    if (isHighlight && isRepeatedCommit) by.interesting.pop(); // keep only the last of several consecutive commits
    if (isHighlight) {
      by.interesting.push(seq);
      this.#committer = kind === "commit" ? node : "";
    }
  }

  /** @param {number} seq @param {string} node @param {string} role the server's new role */
  #endCandidacy(seq, node, role) {
    const refusals = this.#refusals.get(node) ?? {};
    if (role === "follower" && Object.keys(refusals).length) this.details.set(seq, { refusals });
    if (role.endsWith("candidate")) this.#refusals.set(node, {});
    else this.#refusals.delete(node);
  }

  /** Return whether a client's connection closed before its request got a response. @param {TraceEvent} event */
  #losesRequest({ seq, kind, node, fields: { connection, dst, kind: packet, text } }) {
    const key = `${node} ${connection}`;
    const request = this.#requests.get(key);
    if (text.startsWith("HTTP/") && kind === "send") {
      this.#responsesInFlight.add(`${dst} ${connection}`);
    } else if (text.startsWith("HTTP/")) {
      this.#requests.delete(key);
      this.#responsesInFlight.delete(key);
    } else if (text && kind === "send") {
      this.#requests.set(key, text.replace(/ \S+$/, ""));
    }
    // An EOF can overtake the response, but TCP hands them to the client in order.
    if (packet === "end" && kind !== "send" && this.#responsesInFlight.has(key)) return false;
    if (!request || !["end", "reset"].includes(packet)) return false;
    this.#requests.delete(key);
    this.details.set(seq, { unanswered: request });
    return true;
  }

  /**
   * Find the event that violated an invariant.
   *
   * The trace's last line gives the violation's time and message but doesn't identify the event. So this looks for the
   * first event at that time whose kind the invariant watches and whose server the message mentions.
   * @param {import("../trace/trace_format.js").Ending} ending @param {Events} run
   */
  end({ reason, verdict }, run) {
    const [, invariant, time, sentence] = VIOLATION.exec(reason) ?? [];
    const watched = INVARIANTS.find(({ name }) => name === invariant)?.watches;
    if (!watched) {
      if (verdict === "violated" && reason && !reason.startsWith(LATER)) this.#addFailure(reason, run);
      return;
    }
    let seq = run.seqAt(Number(time) + PRECISION_S);
    for (let candidate = seq; run.time(candidate) > Number(time) - PRECISION_S && candidate > 0; candidate--) {
      if (watched.includes(run.kind(candidate)) && sentence.includes(run.node(candidate))) seq = candidate;
    }
    this.violation = { invariant, time: run.time(seq), sentence, seq };
    this.by.violation.push(seq);
    if (this.by.interesting.at(-1) !== seq) this.by.interesting.push(seq);
  }

  /** A failed check ends the run, so it follows the last event. @param {string} reason @param {Events} run */
  #addFailure(reason, run) {
    const seq = run.seqAt(Infinity);
    this.failure = { problem: reason.split(STATE)[0], time: run.time(seq), seq };
    this.by.violation.push(seq);
  }

  /** Discard the markers up to and including this event. @param {number} first */
  forget(first) {
    this.elections.forget(first);
    for (const [kind, events] of Object.entries(this.by)) this.by[kind] = events.filter((seq) => seq > first);
    for (const seq of this.details.keys()) if (seq <= first) this.details.delete(seq);
    for (const [reason, events] of this.lost)
      this.lost.set(
        reason,
        events.filter((seq) => seq > first),
      );
  }

  /**
   * Return the next event of this kind after `seq`, or the previous one if `step` is -1. Returns 0 if there isn't one.
   * @param {string} kind @param {number} seq @param {1 | -1} step
   */
  adjacent(kind, seq, step) {
    const events = this.by[kind] ?? [];
    return (
      (step > 0 ? events.find((candidate) => candidate > seq) : events.findLast((candidate) => candidate < seq)) ?? 0
    );
  }
}

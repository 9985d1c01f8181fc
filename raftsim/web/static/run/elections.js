/** Finds the elections in a run so that playback can slow down for them. */

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/**
 * One attempt to elect a leader.
 *
 * - `first` is the event where the first candidate appears.
 * - `last` is the event where a leader is elected, or else the last vote.
 * - `heard` is whether another server received a vote request.
 * - `failed` is the number of failed attempts since the last leader.
 * @typedef {{first: number, last: number, won: boolean, heard: boolean, failed: number}} Attempt
 */

// Maximum gap between a vote and a new campaign for both to belong to the same election attempt.
const SAME_ATTEMPT_S = 0.02;
const LATE_S = 0.5; // Maximum gap between the events of one election attempt. Later votes are ignored.
// How many consecutive failed election attempts to show. Slowing down for all of them would stall playback.
const MAX_FAILED_SHOWN = 2;

export class Elections {
  /**
   * All election attempts, in order.
   * @type {Attempt[]}
   */
  attempts = [];
  /**
   * Each candidate's role in the latest election attempt.
   * @type {Map<string, string>}
   */
  #candidates = new Map();
  #time = 0; // time of the last event in an election attempt

  /** @param {TraceEvent} event */
  note({ seq, time, node, kind, fields }) {
    if (kind === "role" && fields.role.endsWith("candidate")) this.#addCandidate(seq, time, node, fields.role);
    const attempt = this.attempts.at(-1);
    if (!attempt || attempt.won || time - this.#time > LATE_S) return;
    const isVote = kind === "send" || kind === "deliver" ? fields.type.startsWith("Vote") : false;
    attempt.won = kind === "role" && fields.role === "leader";
    attempt.heard ||= isVote && kind === "deliver";
    if (!isVote && kind !== "role") return;
    attempt.last = seq;
    this.#time = time;
  }

  /** @param {number} seq @param {number} time @param {string} node @param {string} role */
  #addCandidate(seq, time, node, role) {
    const previous = this.attempts.at(-1);
    const previousRole = this.#candidates.get(node);
    const wonPreVote = previousRole === "pre-candidate" && role === "candidate";
    if (!previous || previous.won || !(wonPreVote || (!previousRole && time - this.#time < SAME_ATTEMPT_S))) {
      const failed = previous && !previous.won ? previous.failed + Number(previous.heard) : 0;
      this.attempts.push({ first: seq, last: seq, won: false, heard: false, failed });
      this.#candidates.clear();
    }
    this.#candidates.set(node, role);
    this.#time = time;
  }

  /**
   * Return the first election attempt that's worth showing and hasn't finished by this event.
   * @param {number} seq
   */
  after(seq) {
    let index = this.attempts.length;
    while (index > 0 && this.attempts[index - 1].last > seq) index -= 1;
    return (
      this.attempts.slice(index).find(({ won, heard, failed }) => won || (heard && failed < MAX_FAILED_SHOWN)) ?? null
    );
  }

  /**
   * Discard the election attempts that started at or before this event.
   * @param {number} first
   */
  forget(first) {
    this.attempts = this.attempts.filter((attempt) => attempt.first > first);
  }
}

const PRECISION_S = 1e-6; // precision of the times in a caption

/**
 * Return when a server's election timer expires, or null if the trace doesn't say.
 *
 * Each caption lists the timers that have run since the previous caption. For example, `n1 0.25 1.5` is a timer that
 * started at 1.5 s and expires 0.25 s after the caption. Earlier releases didn't record the start time, so their timers
 * are known only from the caption onward.
 * @param {string} name
 * @param {Pick<import("./player.js").Moment, "run" | "state" | "seq" | "time">} moment
 */
export function timerEnd(name, { run, state, seq, time }) {
  for (const caption of [run.markers.adjacent("caption", seq - 1, 1), run.markers.adjacent("caption", seq, -1)]) {
    if (!caption) continue;
    const captionTime = run.time(caption);
    if ((state.servers.get(name)?.heard ?? 0) > captionTime) return null; // the timer was reset after this caption
    for (const timer of run.event(caption).fields.slice(2).reverse()) {
      const [server, left_s, since = captionTime] = timer.split(" ");
      if (server === name && Number(since) <= time + PRECISION_S) return captionTime + Number(left_s);
    }
  }
  return null;
}

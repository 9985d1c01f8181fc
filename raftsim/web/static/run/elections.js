/** Finds the elections of a run, so that playing can slow down for them. */

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/**
 * One attempt to elect a leader, from event `first` to event `last`: the first candidate, and the leader or the last
 * vote. `heard`: another server received a request for its vote. `failed`: the attempts since the last leader that
 * elected none.
 * @typedef {{first: number, last: number, won: boolean, heard: boolean, failed: number}} Attempt
 */

const TOGETHER_S = 0.02; // candidates that stand within this time of a vote compete with each other
const LATE_S = 0.5; // a vote that arrives later than this after the others belongs to no attempt
const SHOWN = 2; // attempts without a leader in a row; with more of them, playing would never get on

export class Elections {
  /** In order. @type {Attempt[]} */
  attempts = [];
  /** The roles of the candidates in the last attempt. @type {Map<string, string>} */
  #candidates = new Map();
  #time = 0; // of the last event in an attempt

  /** @param {TraceEvent} event */
  note({ seq, time, node, kind, fields }) {
    if (kind === "role" && fields.role.endsWith("candidate")) this.#stand(seq, time, node, fields.role);
    const attempt = this.attempts.at(-1);
    if (!attempt || attempt.won || time - this.#time > LATE_S) return;
    const votes = kind === "send" || kind === "deliver" ? fields.type.startsWith("Vote") : false;
    attempt.won = kind === "role" && fields.role === "leader";
    attempt.heard ||= votes && kind === "deliver";
    if (!votes && kind !== "role") return;
    attempt.last = seq;
    this.#time = time;
  }

  /** @param {number} seq @param {number} time @param {string} node @param {string} role */
  #stand(seq, time, node, role) {
    const before = this.attempts.at(-1);
    const known = this.#candidates.get(node);
    const goesOn = known === "pre-candidate" && role === "candidate";
    if (!before || before.won || !(goesOn || (!known && time - this.#time < TOGETHER_S))) {
      const failed = before && !before.won ? before.failed + Number(before.heard) : 0;
      this.attempts.push({ first: seq, last: seq, won: false, heard: false, failed });
      this.#candidates.clear();
    }
    this.#candidates.set(node, role);
    this.#time = time;
  }

  /** The first attempt worth seeing that is not over at this event. @param {number} seq */
  after(seq) {
    let place = this.attempts.length;
    while (place > 0 && this.attempts[place - 1].last > seq) place -= 1;
    return this.attempts.slice(place).find(({ won, heard, failed }) => won || (heard && failed < SHOWN)) ?? null;
  }

  /** Forgets the events up to this one. @param {number} first */
  forget(first) {
    this.attempts = this.attempts.filter((attempt) => attempt.first > first);
  }
}

const DIGIT_S = 1e-6; // the last digit of a time in a caption

/**
 * The time at which the election timer of a server ends; null if the trace does not have it. A caption lists the timers
 * that ran since the caption before it, as `n1 0.25 1.5`: this one ends 0.25 s after the caption, and began at 1.5 s.
 * Earlier releases wrote no start: their timers are known only from the caption on.
 * @param {string} name
 * @param {Pick<import("./player.js").Moment, "run" | "state" | "seq" | "time">} moment
 */
export function timerEnd(name, { run, state, seq, time }) {
  for (const caption of [run.markers.beside("caption", seq - 1, 1), run.markers.beside("caption", seq, -1)]) {
    if (!caption) continue;
    const told = run.time(caption);
    if ((state.servers.get(name)?.heard ?? 0) > told) return null; // it began anew after this caption
    for (const word of run.event(caption).fields.slice(2).reverse()) {
      const [server, left_s, since = told] = word.split(" ");
      if (server === name && Number(since) <= time + DIGIT_S) return told + Number(left_s);
    }
  }
  return null;
}

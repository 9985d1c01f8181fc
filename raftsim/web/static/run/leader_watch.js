/**
 * Finds the periods in which one server was a leader that could commit.
 *
 * `trace/timeline/leader_watch.py` defines and explains these rules. They're repeated here because the web UI also opens
 * trace files without Python. `tests/web/test_outages.py` compares the two.
 */

/** The earliest and latest bounds on a time. @typedef {[number, number]} Window */
/** @typedef {{leader: string, start: Window, end: Window, isOpen: boolean, grace_s: number, certainUntil: number}} WorkingPeriod */

export const RESOLUTION_S = 0.1;
const SLOWDOWN = 2;
const LATENCIES = 3;
const PENDING_ROUNDS = 4096;
const SKIPPED_ROUNDS = 4;

export class LeaderWatch {
  /** If so, a write would stop this server, and the others need their own quorum. */
  hasFailingDisk = false;
  /** @type {string[][]} */
  quorums = [];
  #commit = 0;
  /** @type {Window | null} */
  #start = null;
  #provenAt = 0;
  #lastProofAt = 0;
  #waitingSince = Infinity;
  #resumedAt = Infinity;
  #wasSteady = false;
  #recoveredAt = -Infinity;
  /** @type {{index: number, time: number}[]} */
  #entries = [];
  /** @type {{round: number, time: number}[]} */
  #rounds = [];
  #lastRound = -1;
  #lastRoundAt = 0;
  /** @type {number | null} */
  #stalledUntil = null;
  /** @type {Map<string, number>} */
  #acknowledged = new Map();
  /** @type {Set<number>} */
  #transfers = new Set();
  /** @type {number[]} */
  #commitLatencies = [];
  /** @type {number[]} */
  #roundLatencies = [];

  /** @param {string} name @param {string} id @param {number} term @param {(period: WorkingPeriod) => void} onEnd */
  constructor(name, id, term, onEnd) {
    this.name = name;
    this.id = id;
    this.term = term;
    this.onEnd = onEnd;
  }

  /** @param {number} now @param {number} index */
  appended(now, index) {
    this.#endStall(now);
    if (this.#lastRound < 0 && this.#waitingSince === Infinity) this.#provenAt = now;
    this.#entries.push({ index, time: now });
    this.#wait(now);
  }

  /** @param {number} now @param {number} index */
  committed(now, index) {
    this.#endStall(now);
    this.#commit = index;
    this.#rounds = [];
    let entry;
    while (this.#entries.length && this.#entries[0].index <= index) entry = this.#entries.shift();
    this.#prove(now, now);
    if (entry && now - this.#recoveredAt > RESOLUTION_S) append(this.#commitLatencies, now - entry.time, LATENCIES);
  }

  /** @param {number} now @param {number} round */
  sentHeartbeat(now, round) {
    if (round <= this.#lastRound) return;
    this.#endStall(now);
    const hasGap = this.#lastRound >= 0 && this.#lastRound < round - SKIPPED_ROUNDS;
    if (hasGap && now - this.#lastRoundAt > RESOLUTION_S) this.#skipUnrecordedRounds(now);
    this.#lastRound = round;
    this.#lastRoundAt = now;
    if (!this.hasFailingDisk) this.#acknowledged.set(this.id, round);
    append(this.#rounds, { round, time: now }, PENDING_ROUNDS);
    this.#wait(now);
    this.#confirmRounds(now);
  }

  /** @param {number} now @param {string} follower @param {number} round @param {number} matchIndex */
  acknowledged(now, follower, round, matchIndex) {
    if (!(this.#rounds.length && round >= this.#rounds[0].round && matchIndex >= this.#commit)) return;
    this.#acknowledged.set(follower, round);
    this.#confirmRounds(now);
  }

  /** @param {number} now @param {number} number */
  transferRequested(now, number) {
    this.#transfers.add(number);
    this.#block(now);
  }

  /** Record when the leader's own disk works again. @param {number} now @param {number} until */
  diskStalled(now, until) {
    this.#endStall(now);
    if (until > now) {
      this.#stalledUntil = until;
      this.#block(now);
    } else if (this.#stalledUntil !== null) {
      this.#stalledUntil = now;
      this.#endStall(now);
    }
  }

  /** @param {number} now @param {number} number */
  requestEnded(now, number) {
    if (this.#transfers.delete(number) && this.#commit && !this.#isWaiting) this.#prove(now, now);
  }

  /** Record that the server stepped down, exited, or stopped running for a while. @param {number} now */
  stopped(now) {
    const period = this.current(now);
    if (!period) return;
    const wait_s = now - this.#waitingSince;
    if (period.isOpen && wait_s > Math.min(RESOLUTION_S, SLOWDOWN * this.#usual())) {
      period.end = [this.#provenAt, this.#waitingSince];
      period.certainUntil = Math.min(period.certainUntil, this.#provenAt);
      period.grace_s = wait_s;
    }
    this.onEnd({ ...period, isOpen: false });
    this.#wasSteady = Math.min(this.#waitingSince, now) - period.start[1] > RESOLUTION_S;
    this.#start = null;
  }

  /** @param {number} now */
  resumed(now) {
    this.#resumedAt = now;
  }

  /** Return the period that `onEnd` hasn't received yet. @param {number} now @returns {WorkingPeriod | null} */
  current(now) {
    this.#endStall(now);
    if (!this.#start) return null;
    const isOpen = !this.#isOverdue(now);
    /** @type {Window} */
    const end = isOpen ? [Math.min(this.#waitingSince, now), now] : [this.#provenAt, this.#waitingSince];
    const certainUntil = this.#lastRound < 0 ? end[0] : Math.min(this.#lastProofAt, end[0]);
    return { leader: this.name, start: this.#start, end, isOpen, grace_s: isOpen ? 0 : this.#patience(), certainUntil };
  }

  get #isBlocked() {
    return this.#entries.length + this.#transfers.size > 0 || this.#stalledUntil !== null;
  }

  get #isWaiting() {
    return this.#rounds.length > 0 || this.#isBlocked;
  }

  /** @param {number} now */
  #block(now) {
    if (this.#waitingSince === Infinity) this.#provenAt = now;
    this.#wait(now);
  }

  /** @param {number} now */
  #endStall(now) {
    const until = this.#stalledUntil;
    if (until === null || until > now) return;
    this.#stalledUntil = null;
    if (this.#start && !this.#isWaiting) this.#prove(until, until);
  }

  /** @param {number} now */
  #skipUnrecordedRounds(now) {
    this.#rounds = [];
    if (!this.#isBlocked) this.#waitingSince = Infinity;
    else if (this.#entries.length && !this.#transfers.size && this.#stalledUntil === null)
      this.#waitingSince = Math.max(this.#waitingSince, this.#entries[0].time);
    this.#provenAt = Math.min(this.#waitingSince, now);
  }

  /** @param {number} now */
  #wait(now) {
    this.#waitingSince = Math.min(this.#waitingSince, now);
  }

  /** @param {number} now */
  #confirmRounds(now) {
    this.#endStall(now);
    let previous;
    let latest;
    while (this.#rounds.length && this.#hasQuorum(this.#rounds[0].round))
      [previous, latest] = [latest, this.#rounds.shift()];
    if (!latest) return;
    if (this.#commit && !this.#isBlocked) this.#prove(previous?.time ?? now, now);
    if (!this.#isOverdue(now)) append(this.#roundLatencies, now - latest.time, LATENCIES);
  }

  /** @param {number} round */
  #hasQuorum(round) {
    const hasAcknowledged = (/** @type {string} */ id) => (this.#acknowledged.get(id) ?? -1) >= round;
    return this.quorums.every((voters) => 2 * voters.filter(hasAcknowledged).length > voters.length);
  }

  /** @param {number} earliest @param {number} now */
  #prove(earliest, now) {
    if (this.#isOverdue(now)) this.stopped(now);
    if (!this.#start) {
      const wasIdle = this.#resumedAt < this.#waitingSince && !this.#isOverdue(now);
      this.#start = [wasIdle ? this.#resumedAt : earliest, now];
      this.#recoveredAt = this.#wasSteady ? now : -Infinity;
    }
    this.#resumedAt = Infinity;
    this.#provenAt = this.#lastProofAt = now;
    this.#waitingSince = this.#isWaiting ? now : Infinity;
  }

  /** @param {number} now */
  #isOverdue(now) {
    const wait_s = now - this.#waitingSince;
    return wait_s > RESOLUTION_S && wait_s > this.#patience();
  }

  #patience() {
    return Math.max(RESOLUTION_S, SLOWDOWN * this.#usual());
  }

  #usual() {
    return Math.max(median(this.#commitLatencies), median(this.#roundLatencies));
  }
}

/** Append an item, dropping the oldest if the list is full. @template T @param {T[]} list @param {T} item @param {number} limit */
function append(list, item, limit) {
  if (list.push(item) > limit) list.shift();
}

/** @param {readonly number[]} values */
const median = (values) => [...values].sort((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;

/**
 * Maps elapsed playback time to time in the run. Elections and membership changes play in slow motion because they
 * take only a few milliseconds, and long idle periods are compressed.
 */

import { compressGap, medianFlightTime } from "./time_scale.js";

/** @typedef {import("./run.js").Run} Run */
/**
 * An attempt to elect a leader, or to commit the `entry` of a membership change.
 * @typedef {{first: number, last: number, entry?: import("./membership_changes.js").Entry}} Attempt
 */
/**
 * `unit_s` is a vote's typical time in flight, and `step_s` is how long that takes to play back.
 * @typedef {{unit_s: number, step_s: number}} Pace
 */

const VOTE_S = 1; // how long a vote is shown in flight
const ELECTION_S = 10; // maximum playback time for one election attempt
const QUIET_S = 2; // maximum playback time for an idle period
const MISSED_S = 20; // age above which a membership change isn't replayed, such as after the tab was hidden
const FASTEST = 10; // speed above which slow motion is disabled, because the user wants an overview

export class PlayingTime {
  /**
   * The attempt being shown in slow motion, or null at normal speed.
   * @type {Attempt | null}
   */
  slowed = null;
  /** The length of the idle period being compressed, in seconds of the run, or 0 if there isn't one. */
  quiet_s = 0;
  /**
   * The attempt that the user chose to skip.
   * @type {Attempt | null}
   */
  #skipped = null;
  /** @type {{attempt: Attempt | null, last: number, pace: Pace}} */
  #cached = { attempt: null, last: 0, pace: { unit_s: 1, step_s: 1 } };

  /** A vote's typical time in flight during the last election, or 0 before the first election. */
  get vote_s() {
    return this.#cached.attempt ? this.#cached.pace.unit_s : 0;
  }

  /** @param {Run} run */
  constructor(run) {
    this.run = run;
  }

  /** Turn off slow motion until the next attempt. */
  skip() {
    this.#skipped = this.slowed;
    this.slowed = null;
  }

  /** Turn slow motion back on for an attempt that the user skipped. */
  unskip() {
    this.#skipped = null;
  }

  /**
   * Return when the next election starts, or null if none starts by `end`.
   * @param {number} seq the last event shown @param {number} end @param {number} speed
   */
  nextElection(seq, end, speed) {
    const first = (speed && speed <= FASTEST && this.#nextElection(seq)?.first) || 0;
    return first > seq && this.run.time(first) <= end ? this.run.time(first) : null;
  }

  /**
   * Return when the first membership entry after `seq` was appended, or null if none has started to replicate by `end`.
   * @param {number} seq @param {number} end @param {number} speed
   */
  nextReplication(seq, end, speed) {
    const { run } = this;
    if (!speed || speed > FASTEST) return null;
    const replication = run.changes.replications.find(({ first, last }) => {
      const start = run.time(first);
      return first > seq && start <= end && start > end - MISSED_S * speed && start < run.time(last);
    });
    return replication ? run.time(replication.first) : null;
  }

  /**
   * Return the time to show after `elapsed_s` more seconds of playback.
   * @param {number} time @param {number} elapsed_s @param {number} speed seconds of the run per second of real time
   * @param {number} [lag_s] lag to make up. Half of it is recovered within a second, but elections still play in slow
   *   motion.
   */
  after(time, elapsed_s, speed, lag_s = 0) {
    const { run } = this;
    let seq = run.seqAt(time);
    let attempt = speed <= FASTEST ? this.#nextAttempt(seq) : null;
    let reached = time;
    for (let remaining_s = elapsed_s; seq < run.count; seq++) {
      if (attempt && attempt.last <= seq) attempt = this.#nextAttempt(seq);
      this.slowed = attempt && attempt.first <= seq ? attempt : null;
      const end = run.time(seq + 1);
      const gap = end - run.time(seq);
      if (!gap) continue;
      const shown_s = this.#shownFor(gap, speed + lag_s);
      const rest_s = (shown_s * (end - reached)) / gap;
      this.quiet_s = !this.slowed && gap > QUIET_S * (speed + lag_s) ? gap : 0;
      if (rest_s > remaining_s) return reached + (remaining_s / shown_s) * gap;
      remaining_s -= rest_s;
      reached = end;
    }
    this.slowed = null;
    this.quiet_s = 0;
    return reached;
  }

  /** Return the first unfinished attempt of either kind. @param {number} seq @returns {Attempt | null} */
  #nextAttempt(seq) {
    const election = this.#nextElection(seq);
    const replication = this.run.changes.replications.find((next) => next.last > seq && next !== this.#skipped);
    return replication && (!election || replication.first < election.first) ? replication : election;
  }

  /**
   * Return the first unfinished election attempt, unless the user skipped it.
   * @param {number} seq
   */
  #nextElection(seq) {
    const election = this.run.markers.elections.after(seq);
    return election === this.#skipped ? null : election;
  }

  /** Return how many seconds a gap between events takes to play. @param {number} gap_s @param {number} speed */
  #shownFor(gap_s, speed) {
    const normal_s = Math.min(gap_s / speed, QUIET_S);
    if (!this.slowed) return normal_s;
    const { unit_s, step_s } = this.#pace(this.slowed);
    return Math.max(normal_s, step_s * compressGap(gap_s / unit_s));
  }

  /** @param {Attempt} attempt @returns {Pace} */
  #pace(attempt) {
    const { first, last } = attempt;
    if (this.#cached.attempt !== attempt || this.#cached.last !== last) {
      const { run } = this;
      const unit_s = medianFlightTime(run, first, last);
      let steps = 0;
      for (let seq = first; seq < last; seq++) steps += compressGap((run.time(seq + 1) - run.time(seq)) / unit_s);
      this.#cached = { attempt, last, pace: { unit_s, step_s: Math.min(VOTE_S, ELECTION_S / steps) } };
    }
    return this.#cached.pace;
  }
}

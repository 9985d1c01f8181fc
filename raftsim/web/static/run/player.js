/** Tracks the current position in a run and controls playback. */

import { PlayingTime } from "./playing_time.js";
import { TimeScale } from "./time_scale.js";

/** @typedef {import("./run.js").Run} Run */
/**
 * The point in the run that all panels draw.
 *
 * - `place` is the position on the time axis.
 * - `live` is whether playback is following a running cluster.
 * - `returns` is whether playback is in slow motion and will follow the cluster again afterward.
 * - `seen_s` is the minimum time to display each message, since most are too fast to see. If it's 0, messages are
 *   displayed for their actual duration.
 * - `since` is when `seen_s` took effect. Messages sent before then are displayed for their actual duration.
 * - `flight_s` is a message's typical duration.
 * - `real` is whether the servers are live, in which case the trace doesn't record lost messages.
 * @typedef {{run: Run, axis: TimeScale, state: import("../cluster/cluster_state.js").State, seq: number, time: number,
 *   place: number, chosen: string | null, origin: number, live: boolean, returns: boolean, seen_s: number, since: number,
 *   flight_s: number, real: boolean, playing: boolean}} Moment
 */

const MAX_LAG_S = 0.05; // how far playback may lag behind the latest event, in wall-clock time
const MIN_LAG_S = 0.003; // minimum lag in slow motion, because a message's arrival must be known in advance
const QUIET_S = 0.1; // how far simulated time advances when there are no events
const SEEN_S = 0.4;
// Speed below which messages are shown for their actual duration, so that the user can intercept them.
const SLOW = 0.1;
const ANIMATION_S = 1.5; // how long it takes to animate to another event
const PLAY_S = 75; // Target playback time for the whole run. The initial speed is the slowest that finishes within it.
const JUMP_S = 1; // Maximum lag behind the cluster before playback jumps ahead and skips any elections.
const STEADY_S = 0.1; // lag at which a jump is complete
const LATE_S = 20; // maximum lag behind the cluster before a replay jumps to the present
/** The speeds that a recorded run can start at, in seconds of the run per second of real time. */
const INITIAL_SPEEDS = [
  ...[0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5],
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000],
];

export class Player {
  playing = false;
  /** Whether playback stopped because it reached the end of the run. */
  ended = false;
  /** Whether playback is following a running cluster. */
  live = false;
  /** Whether playback will return to a running cluster's present after slow motion. */
  returns = false;
  /** The selected server. @type {string | null} */
  chosen = null;
  seq = 0;
  time = 0;
  /**
   * The event where playback stops automatically, and the speed until then in axis units per second.
   * @type {{seq: number, speed: number} | null}
   */
  goal = null;
  /** The minimum time between frames, in milliseconds. */
  frameGap_ms = 0;
  /** The event whose causes are shown, or 0 for the current event. */
  #origin = 0;
  #isJumping = false; // whether playback is jumping to the present, as it does at startup
  #followedFrom = 0; // the last event at the time that playback started following the cluster
  #idle_s = 0; // how long the followed cluster has gone without events, in seconds of the run
  #nextFrame = 0; // animation frame request ID
  #frameTime = 0; // timestamp of the previous frame
  #reached = 0; // the current playback time; with reduced motion, the last event before this time is shown
  #seen_s = 0;
  #since = 0; // when `#seen_s` took effect
  #reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

  /**
   * @param {Run} run @param {() => void} changed called after every change, and on every frame during playback
   * @param {import("./simulated_clock.js").SimulatedClock | null} clock the cluster's clock, if it's simulated
   */
  constructor(run, changed, clock) {
    this.run = run;
    this.changed = changed;
    this.clock = clock;
    this.axis = new TimeScale(run);
    this.pace = new PlayingTime(run);
    this.speed = run.live
      ? 1
      : (INITIAL_SPEEDS.find((speed) => run.end / speed < PLAY_S) ?? Math.max(...INITIAL_SPEEDS));
  }

  /** @returns {Moment} */
  get moment() {
    const { run, axis, seq, time, chosen, live } = this;
    const place = time === run.time(seq) ? axis.of(seq) : axis.at(time);
    const origin = this.#origin || seq;
    const real = run.live && !this.clock;
    const flight_s = Math.max(axis.unit_s, this.pace.vote_s);
    const returns = this.returns && this.playing;
    const shown = { seen_s: this.#seen_s, since: this.#since, flight_s, playing: this.playing };
    return { run, axis, seq, time, place, chosen, state: run.stateAfter(seq), origin, live, returns, ...shown, real };
  }

  /** Whether playback is at the present, or is catching up after an election. */
  get isPresent() {
    return this.live || (this.returns && !this.pace.slowed);
  }

  /** Set the minimum display time for messages sent from this point on. @param {number} seen_s */
  #setDisplayTime(seen_s) {
    if (!seen_s !== !this.#seen_s) this.#since = this.time;
    this.#seen_s = seen_s;
  }

  /**
   * Jump to an event and pause.
   * @param {number} seq @param {number} [origin] the event whose causes the user is stepping through
   */
  go(seq, origin = 0) {
    this.#stop();
    this.goal = null;
    this.seq = Math.max(this.run.first, Math.min(this.run.count, seq));
    this.time = this.run.time(this.seq);
    this.#origin = origin;
    this.changed();
  }

  /** Play up to this event, or jump straight to it if the user prefers reduced motion. @param {number} seq */
  playTo(seq, seconds = ANIMATION_S) {
    const distance = this.axis.of(seq) - this.axis.at(this.time);
    if (distance <= 0 || this.#reducedMotion.matches) return this.go(seq);
    this.#stop();
    this.toggle();
    this.goal = { seq, speed: distance / seconds };
  }

  /** Jump to a time and pause. @param {number} time */
  seek(time) {
    this.#stop();
    this.#setTime(time);
  }

  #stop() {
    this.playing = this.ended = this.live = this.returns = false;
    this.#setDisplayTime(0);
  }

  /** @param {number} time */
  #setTime(time) {
    this.time = Math.max(this.run.time(this.run.first), Math.min(this.#latest, time));
    this.seq = this.run.seqAt(this.time);
    this.#origin = 0;
    this.changed();
  }

  /** Jump to the next or previous event of this kind. @param {string} kind @param {1 | -1} step */
  jump(kind, step) {
    const seq = this.run.markers.adjacent(kind, this.seq, step);
    if (seq) this.go(seq);
    return seq > 0;
  }

  /** Jump to the current event's cause without changing the list of causes. Returns false if there's no cause. */
  why() {
    const chain = this.run.chain(this.#origin || this.seq);
    const cause = chain[chain.indexOf(this.seq) + 1];
    if (cause) this.go(cause, chain[0]);
    return cause !== undefined;
  }

  /** @param {string | null} name */
  choose(name) {
    this.chosen = this.chosen === name ? null : name;
    this.changed();
  }

  /** Switch between a linear time axis and one that compresses idle periods. @param {boolean} linear */
  draw(linear) {
    this.axis = new TimeScale(this.run, linear);
    this.changed();
  }

  /** Update the player after events are added to the run or discarded. */
  extend() {
    this.axis.extend();
    if (this.seq < this.run.first) this.#setTime(this.time);
    this.changed();
  }

  /** Start following a running cluster. */
  follow() {
    this.live = this.#isJumping = true;
    this.returns = false;
    this.#idle_s = 0;
    this.#followedFrom = this.run.count;
    this.pace.skip();
    if (!this.playing) this.toggle();
  }

  /**
   * Set the playback speed. Live servers can't change speed, so this stops following the cluster.
   * @param {number} speed
   */
  playAt(speed) {
    this.speed = speed;
    this.live = this.returns = false;
  }

  /** Play from an earlier event and, for a running cluster, then return to the present. @param {number} seq */
  replay(seq) {
    this.go(seq);
    this.pace.unskip();
    this.returns = this.run.live;
    this.toggle();
  }

  /** End slow motion and, for a running cluster, return to the present. */
  skip() {
    if (this.returns) this.follow();
    else this.pace.skip();
  }

  toggle() {
    if (!this.playing && !this.live && this.seq >= this.run.count) this.go(0);
    this.playing = !this.playing;
    this.ended = false;
    this.goal = null;
    this.live &&= this.playing;
    this.#frameTime = performance.now();
    this.#reached = this.time;
    cancelAnimationFrame(this.#nextFrame);
    if (this.playing) this.#awaitFrame();
    this.changed();
  }

  #awaitFrame() {
    this.#nextFrame = requestAnimationFrame(this.#frame);
  }

  /** @param {number} now */
  #frame = (now) => {
    if (!this.playing) return;
    if (now - this.#frameTime < this.frameGap_ms) return this.#awaitFrame();
    const elapsed_s = Math.max(0, now - this.#frameTime) / 1000;
    this.#frameTime = now;
    if (this.live) this.#followFor(elapsed_s);
    else if (this.goal) this.#animateFor(elapsed_s, this.goal);
    else this.#playFor(elapsed_s);
    if (this.playing) this.#awaitFrame();
  };

  /** The latest time that can be shown. A simulated cluster's clock advances even when there are no events. */
  get #latest() {
    return this.run.end + (this.live && this.clock?.speed ? QUIET_S : 0);
  }

  /** The latest time to show while following the cluster. Events after it may not have reached the browser yet. */
  get #present() {
    const speed = this.clock?.speed ?? 1;
    return this.run.end - (speed && Math.max(speed * MAX_LAG_S, this.clock ? MIN_LAG_S : 0));
  }

  /** @param {number} elapsed_s */
  #followFor(elapsed_s) {
    const speed = this.clock?.speed ?? 1;
    const expected = this.#reached + elapsed_s * speed;
    const next = Math.max(expected, this.#present);
    const lag_s = next - expected - this.#idle_s; // the idle time before an election isn't lag
    if (this.run.count) this.#isJumping = lag_s > (this.#isJumping ? STEADY_S : JUMP_S);
    this.#idle_s = this.run.count && next > this.#latest ? this.#idle_s + elapsed_s * speed : 0;
    const election = this.#isJumping ? null : this.pace.nextElection(this.seq, next, speed);
    // A change starts right after the click that requests it, so replay it even if playback has jumped past its start.
    const change = this.pace.nextReplication(this.#followedFrom, next, speed);
    const slowFrom = Math.min(election ?? Infinity, change ?? Infinity);
    if (slowFrom <= next) {
      this.live = false;
      this.returns = true;
    } else this.#setDisplayTime(speed >= SLOW ? SEEN_S * speed : 0);
    this.#advanceTo(Math.min(slowFrom, next));
  }

  /** @param {number} elapsed_s @param {{seq: number, speed: number}} goal */
  #animateFor(elapsed_s, goal) {
    const place = this.axis.at(this.time) + elapsed_s * goal.speed;
    if (place >= this.axis.of(goal.seq)) this.go(goal.seq);
    else this.#setTime(this.axis.time(place));
  }

  /** @param {number} elapsed_s */
  #playFor(elapsed_s) {
    const { run, pace } = this;
    const normalSpeed = this.returns ? (this.clock?.usual ?? 1) : this.speed;
    const lag_s = this.returns ? Math.max(0, this.#present - this.#reached) : 0;
    const time = pace.after(this.#reached, elapsed_s, normalSpeed, lag_s);
    this.#setDisplayTime(pace.slowed ? 0 : SEEN_S * normalSpeed);
    if (run.live && !pace.slowed && (time >= this.#present || lag_s > LATE_S * normalSpeed)) return this.follow();
    this.playing = time < run.end;
    this.ended = !this.playing;
    this.#advanceTo(time);
  }

  /** Advance playback to a time. With reduced motion, show the last event before that time. @param {number} time */
  #advanceTo(time) {
    this.#reached = Math.min(time, this.#latest);
    const seq = this.run.seqAt(time);
    if (!this.#reducedMotion.matches) this.#setTime(time);
    else if (seq !== this.seq) this.#setTime(this.run.time(seq));
  }
}

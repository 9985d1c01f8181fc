/**
 * The time axis for diagrams and playback. It compresses idle periods while preserving the order of events.
 *
 * One unit is roughly the time that a message spends in flight. Gaps between events are linear up to one unit and
 * logarithmic beyond that, so an idle hour takes about twenty units.
 */

/** @typedef {import("./run.js").Run} Run */

const SAMPLE_SIZE = 500; // how many messages to sample
const DEFAULT_FLIGHT_S = 0.001;
const RECENT_UNITS = 12; // how long an event is considered recent, in axis units (a linear axis uses RECENT_S instead)
const RECENT_S = 2;

export class TimeScale {
  #run;
  #first;
  /** Each event's position on the axis, starting with `#first`. @type {number[]} */
  #places;

  /** @param {Run} run @param {boolean} [even] whether to use a linear axis */
  constructor(run, even = false) {
    this.#run = run;
    this.#first = run.first;
    this.even = even;
    this.unit_s = medianFlightTime(run);
    this.#places = [even ? run.time(run.first) / this.unit_s : 0];
    this.extend();
  }

  /** Update the axis after events are added to the run or discarded. */
  extend() {
    const run = this.#run;
    for (let seq = this.#first + this.#places.length; seq <= run.count; seq++) {
      const gap = (run.time(seq) - run.time(seq - 1)) / this.unit_s;
      this.#places.push(this.end + (this.even ? gap : compressGap(gap)));
    }
    this.#places.splice(0, run.first - this.#first);
    this.#first = run.first;
  }

  get begin() {
    return this.#places[0];
  }

  get end() {
    return this.#places[this.#places.length - 1];
  }

  /**
   * Return an event's position. Discarded events map to the start, and events that haven't been added yet map to the
   * end.
   * @param {number} seq
   */
  of(seq) {
    return this.#places[Math.max(0, Math.min(seq - this.#first, this.#places.length - 1))];
  }

  /**
   * Return whether an event at `time` is still recent at axis position `place`.
   * @param {number} time @param {number} place
   */
  isRecent(time, place) {
    return this.even ? this.time(place) - time < RECENT_S : place - this.at(time) < RECENT_UNITS;
  }

  /** Convert a time to an axis position. @param {number} time */
  at(time) {
    const seq = this.#run.seqAt(time);
    if (seq >= this.#run.count) return this.end;
    const [from, to] = [this.#run.time(seq), this.#run.time(seq + 1)];
    return this.of(seq) + ((time - from) / (to - from)) * (this.of(seq + 1) - this.of(seq));
  }

  /** Return the last event at or before an axis position. @param {number} place */
  seqAt(place) {
    let [low, high] = [this.#run.first, this.#run.count];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.of(middle) <= place) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Convert an axis position to a time. @param {number} place */
  time(place) {
    const seq = this.seqAt(place);
    if (seq >= this.#run.count) return this.#run.end;
    const [from, to] = [this.of(seq), this.of(seq + 1)];
    return this.#run.time(seq) + ((place - from) / (to - from)) * (this.#run.time(seq + 1) - this.#run.time(seq));
  }
}

/** Return a gap's length on the axis, which is linear up to one unit and logarithmic beyond. @param {number} gap */
export const compressGap = (gap) => (gap <= 1 ? gap : 1 + Math.log(gap));

/**
 * Return the median flight time of a sample of messages.
 * @param {Run} run @param {number} [first] the first event to sample @param {number} [last]
 */
export function medianFlightTime(run, first = run.first + 1, last = run.count) {
  const times = [];
  for (let seq = first; seq <= last && times.length < SAMPLE_SIZE; seq++) {
    const arrival = run.arrival(seq);
    if (arrival && run.kind(arrival) === "deliver") times.push(run.time(arrival) - run.time(seq));
  }
  times.sort((a, b) => a - b);
  return times[times.length >> 1] || DEFAULT_FLIGHT_S;
}

/** Finds the first difference between two runs and the interesting events that follow it. */

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {{run: Run, seq: number}} RunEvent an event in either run; `seq` is 0 if that run has ended */

/**
 * Return the number of the first event that differs, or 0 if the runs are identical. This matches `raftsim diff`.
 * @param {Run} a @param {Run} b
 */
export function firstDifference(one, other) {
  const both = Math.min(one.count, other.count);
  for (let seq = 1; seq <= both; seq++) if (one.line(seq) !== other.line(seq)) return seq;
  return one.count === other.count ? 0 : both + 1;
}

/**
 * Return each run's first differing event, followed by the interesting events from both runs in time order.
 * @param {readonly Run[]} runs @param {number} seq the first difference @returns {RunEvent[]}
 */
export function eventsAfter(runs, seq) {
  const begin = runs.map((run) => ({ run, seq: seq > run.count ? 0 : seq }));
  const rest = runs.flatMap((run) =>
    run.markers.by.interesting.filter((due) => due > seq).map((due) => ({ run, seq: due })),
  );
  return [...begin, ...rest.sort((one, other) => one.run.time(one.seq) - other.run.time(other.seq))];
}

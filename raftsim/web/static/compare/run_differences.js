/** Finds the first difference between two runs and the interesting events that follow it. */

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {{run: Run, seq: number}} RunEvent an event in either run; `seq` is 0 if that run has ended */

/**
 * Return the number of the first event that differs, or 0 if the runs are identical. This matches `raftsim diff`.
 * @param {Run} a @param {Run} b
 */
export function firstDifference(a, b) {
  const shorterCount = Math.min(a.count, b.count);
  for (let seq = 1; seq <= shorterCount; seq++) if (a.line(seq) !== b.line(seq)) return seq;
  return a.count === b.count ? 0 : shorterCount + 1;
}

/**
 * Return each run's first differing event, followed by the interesting events from both runs in time order.
 * @param {readonly Run[]} runs @param {number} seq the first difference @returns {RunEvent[]}
 */
export function eventsAfter(runs, seq) {
  const differing = runs.map((run) => ({ run, seq: seq > run.count ? 0 : seq }));
  const rest = runs.flatMap((run) =>
    run.markers.by.interesting.filter((later) => later > seq).map((later) => ({ run, seq: later })),
  );
  return [...differing, ...rest.sort((a, b) => a.run.time(a.seq) - b.run.time(b.seq))];
}

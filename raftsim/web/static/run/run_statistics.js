/** Computes statistics for an interval of a run, the same way that `raftsim run -report` does. */

import { timeWithoutLeader } from "./outage.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./linearization_points.js").Call} Call */
/**
 * The statistics for an interval.
 *
 * - `sent` counts messages by letter, and `lost` counts dropped messages by reason.
 * - `took` holds the sorted latencies of successful reads and writes.
 * - `open` is the number of requests still pending at the end.
 * - `waits` holds each client's longest wait for a successful response.
 * @typedef {{elections: number, leaderless_s: number | null, waits: number[], took: Record<string, number[]>,
 *   ended: Record<string, number>, open: number, sent: Record<string, number>, lost: Record<string, number>}}
 *   Statistics
 */

const RETRY_WINDOW_S = 0.5; // maximum delay between a failure and a retry for both to count as one continuous wait

/** Return the statistics between two times, inclusive. @param {Run} run @param {number} from_s @param {number} to_s */
export function statistics(run, from_s, to_s) {
  const last = run.seqAt(to_s);
  let first = run.seqAt(from_s);
  while (first > run.first && run.time(first) >= from_s) first -= 1;
  const isInRange = (/** @type {number} */ seq) => seq > first && seq <= last;
  /** @type {Statistics} */
  const totals = {
    elections: run.markers.by.election.filter(isInRange).length,
    leaderless_s: timeWithoutLeader(run, from_s, to_s),
    waits: clients(run, last).map((calls) => longestWait(run, calls, from_s, to_s, last)),
    took: {},
    ended: { ok: 0, refused: 0, unknown: 0 },
    open: 0,
    sent: {},
    lost: {},
  };
  for (const { asks, from, to, outcome } of run.history.calls) {
    if (!asks || from > last) continue;
    if (!to || to > last) totals.open += 1;
    else if (to > first) {
      add(totals.ended, outcome);
      if (outcome === "ok") (totals.took[asks] ??= []).push(run.time(to) - run.time(from));
    }
  }
  for (const times of Object.values(totals.took)) times.sort((a, b) => a - b);
  for (let seq = first + 1; seq <= last; seq++) {
    if (run.kind(seq) === "send") add(totals.sent, run.letter(seq));
    else if (run.kind(seq) === "drop") add(totals.lost, run.event(seq).fields[1]);
  }
  return totals;
}

/**
 * Return the nearest-rank percentile, which is the smallest value that's at least as large as this fraction of the
 * values.
 * @param {readonly number[]} sorted @param {number} fraction
 */
export const percentile = (sorted, fraction) => sorted[Math.ceil(fraction * sorted.length) - 1];

/** @param {Record<string, number>} counts @param {string} key */
function add(counts, key) {
  counts[key] = (counts[key] ?? 0) + 1;
}

/**
 * Group the requests up to this event by client.
 *
 * Traces don't identify clients, but each client has at most one pending request. The number of clients is therefore
 * the peak number of concurrent requests.
 * @param {Run} run @param {number} last @returns {Call[][]}
 */
function clients({ history }, last) {
  /** @type {Call[][]} */
  const clients = [];
  for (const call of history.calls) {
    if (!call.asks || call.from > last) continue;
    const idleClient = clients.find((calls) => {
      const { to } = calls[calls.length - 1];
      return to > 0 && to < call.from;
    });
    if (idleClient) idleClient.push(call);
    else clients.push([call]);
  }
  return clients;
}

/**
 * Return a client's longest wait for a successful response during the interval.
 * @param {Run} run @param {readonly Call[]} calls @param {number} from_s @param {number} to_s @param {number} last
 */
function longestWait(run, calls, from_s, to_s, last) {
  let [longest_s, since, until] = [0, -1, 0]; // `since` is -1 when the client isn't waiting
  const note = () => (longest_s = Math.max(longest_s, until - Math.max(since, from_s)));
  for (const { from, to, outcome } of calls) {
    const sentAt = run.time(from);
    const isFinished = to > 0 && to <= last;
    if (since < 0 || sentAt - until > RETRY_WINDOW_S) since = sentAt;
    until = isFinished ? run.time(to) : to_s;
    note();
    if (isFinished && outcome === "ok") since = -1;
  }
  return longest_s;
}

/** Reports how long the cluster was without a leader during its most recent outage. */

import { duration } from "../page/number_format.js";

/**
 * Describe the most recent outage, or return an empty string if the available history doesn't contain one.
 * @param {import("./run.js").Run} run
 * @param {boolean} [real] whether the servers are live, in which case a crash is recorded at its earliest possible time
 */
export function lastOutage(run, real = false) {
  const { history, markers } = run;
  const ongoing = history.leaderless(run.count);
  const elected = ongoing ? 0 : (markers.by.election.at(-1) ?? 0);
  const lost = ongoing || (elected && history.leaderless(elected - 1));
  if (lost <= run.first || run.isBefore(lost)) return "";
  const atMost = real && run.kind(lost) === "crash" ? "at most " : "";
  const since = (/** @type {number} */ seq) => atMost + duration(run.time(seq) - run.time(lost));
  const loss = `${run.node(lost)} lost leadership at ${run.time(lost).toFixed(1)} s`;
  if (ongoing) return `${loss}. There has been no leader since, so writes are failing.`;
  const committed = markers.adjacent("commit", elected, 1);
  // A leader doesn't step down until some time after it loses its majority.
  const atLeast = run.kind(lost) === "role" ? "at least " : "";
  const writes = committed ? `, writes unavailable for ${atLeast}${since(committed)}` : "";
  return `${loss}: no leader for ${since(elected)}${writes}.`;
}

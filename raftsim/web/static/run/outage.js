/** Describes a run's outages, in which no leader could commit. */

import { duration } from "../page/number_format.js";

/** @typedef {import("./run.js").Run} Run */

/**
 * Describe the most recent outage. If the leader survived it, as with a slow commit, also keep the last failover.
 * @param {Run} run
 * @param {boolean} [real] whether the servers are live, in which case a crash is recorded at its earliest possible time
 */
export function lastOutage(run, real = false) {
  const outages = run.leadership.outages ?? [];
  const failover = outages.findLast(({ old_leader, next_leader }) => old_leader !== next_leader);
  const shown = outages.filter((outage) => outage === failover || outage === outages.at(-1));
  return shown.flatMap((outage) => describe(run, outage, real) || []).join(" ");
}

/**
 * Describe an outage, or return an empty string if the available history doesn't contain its start.
 * @param {Run} run @param {import("./leadership.js").Outage} outage @param {boolean} real
 */
function describe(run, { start_s, length_s, old_leader, next_leader }, real) {
  const seq = run.seqAt(start_s);
  if (seq <= run.first || run.isBefore(seq)) return "";
  const loss = `${old_leader} stopped committing at ${start_s.toFixed(1)} s`;
  if (next_leader === null) return `${loss}. There has been no leader since, so writes are failing.`;
  const qualifier = run.kind(seq) === "crash" ? "at most " : "about ";
  return `${loss}: no leader for ${real ? qualifier : ""}${duration(length_s)}, until ${next_leader} could commit.`;
}

/**
 * Return how many seconds of an interval had no leader, or null if no leader ever committed anything.
 * @param {Run} run @param {number} from_s @param {number} to_s
 */
export function timeWithoutLeader({ leadership: { outages } }, from_s, to_s) {
  const overlaps = outages?.map(
    ({ start_s, length_s }) => Math.min(start_s + length_s, to_s) - Math.max(start_s, from_s),
  );
  return overlaps?.reduce((total, overlap_s) => total + Math.max(0, overlap_s), 0) ?? null;
}

/** Return how long the outage at this time has lasted so far, or 0 if there's none. @param {Run} run @param {number} time */
export function outageSoFar({ leadership }, time) {
  const outage = leadership.outages?.findLast(({ start_s }) => start_s <= time);
  const isOngoing = outage && (outage.next_leader === null || time < outage.start_s + outage.length_s);
  return isOngoing ? time - outage.start_s : 0;
}

/** Chooses the status to display: the backend's verdict for a running cluster's present, or else the trace's own. */

import { pastStatus } from "../cluster/past_status.js";
import { liveVerdict } from "../run/live_verdict.js";

const HEALTH = /** @type {const} */ ({ healthy: "good", degraded: "weak", outage: "bad", unknown: "unknown" });

/** @param {import("../run/player.js").Moment} moment @returns {import("../cluster/past_status.js").Status} */
export function shownStatus({ run, state, seq, live }) {
  if (run.lost && seq >= run.count) {
    return { text: "Disconnected from the cluster; its history is still available", health: "bad", tolerance: null };
  }
  if (!(run.live && live)) return pastStatus(state, run.names);
  const verdict = liveVerdict();
  if (!verdict) return { text: "Checking the cluster…", health: "unknown", tolerance: null };
  const { headline, health, tolerance, writable } = verdict;
  return { text: headline, health: HEALTH[health], tolerance: writable === false ? -1 : tolerance };
}

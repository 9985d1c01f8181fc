/** Polls the backend for a running cluster's verdict, which is the one that `raftsim why` prints. */

import { fetchVerdict } from "../page/server_requests.js";

const INTERVAL_MS = 500;

/** @type {import("../page/server_requests.js").Verdict | null} */
let latest = null;

/** Return the cluster's latest verdict, or null while it's loading. */
export const liveVerdict = () => latest;

/** Poll for as long as the page is open. @param {() => boolean} isConnected @param {() => void} onChange */
export async function followVerdict(isConnected, onChange) {
  const { verdict = null } = isConnected() ? await fetchVerdict() : {};
  const hasChanged = JSON.stringify(verdict) !== JSON.stringify(latest);
  latest = verdict;
  if (hasChanged) onChange();
  setTimeout(followVerdict, INTERVAL_MS, isConnected, onChange);
}

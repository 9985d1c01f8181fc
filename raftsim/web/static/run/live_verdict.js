/** Polls the backend for a running cluster's verdict, which is the one that `raftsim why` prints. */

import { fetchVerdict } from "../page/server_requests.js";

/** @typedef {import("../page/server_requests.js").Verdict} Verdict */

const INTERVAL_MS = 500;
const PATIENCE_MS = 5000;
/** A backend that's suspended or stuck keeps its connections open, so the trace doesn't report it. @type {Verdict} */
const NO_RESPONSE = {
  health: "unknown",
  headline: "Unknown: raftsim isn't responding to this page",
  writable: null,
  tolerance: null,
  faults: [],
  next: { kind: "wait", label: "Wait", text: "Check the command that serves this page.", command: "", actions: [] },
};

/** @type {Verdict | null} */
let latest = null;

/** Return the cluster's latest verdict, or null while it's loading. */
export const liveVerdict = () => latest;

/** Poll for as long as the page is open. @param {() => boolean} isConnected @param {() => void} onChange */
export async function followVerdict(isConnected, onChange) {
  const update = (/** @type {Verdict | null} */ verdict) => {
    const hasChanged = JSON.stringify(verdict) !== JSON.stringify(latest);
    latest = verdict;
    if (hasChanged) onChange();
  };
  const expiry = setTimeout(update, PATIENCE_MS, NO_RESPONSE);
  const { verdict = null, error = "" } = isConnected() ? await fetchVerdict() : {};
  clearTimeout(expiry);
  update(error ? NO_RESPONSE : verdict);
  setTimeout(followVerdict, INTERVAL_MS, isConnected, onChange);
}

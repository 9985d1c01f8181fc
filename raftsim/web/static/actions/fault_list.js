/** Lists a live cluster's faults in effect, exactly as `raftsim cluster status` does. */

import { byId, h, setAttributes } from "../page/dom.js";
import { fetchFaults } from "../page/server_requests.js";

const INTERVAL_MS = 1000;

/**
 * Keep the list up to date. This polls, because any process can inject a fault, and some faults expire.
 * @param {() => boolean} isLost returns whether the connection to the cluster is lost
 */
export async function showFaults(isLost, shown = "") {
  const { faults, error } = isLost() ? { faults: [], error: undefined } : await fetchFaults();
  if (!faults && !error) return; // The cluster is simulated.
  const descriptions = (faults ?? []).map(({ description }) => description);
  if (String(descriptions) !== shown) {
    byId("fault-list").replaceChildren(...descriptions.map((text) => h("li", {}, text)));
    setAttributes(byId("faults-in-effect"), { hidden: !descriptions.length });
  }
  setTimeout(showFaults, INTERVAL_MS, isLost, String(descriptions));
}

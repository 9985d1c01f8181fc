/** Lists the faults in effect, exactly as `raftsim cluster status` does. */

import { byId, h, setAttributes } from "../page/dom.js";

/** @param {string[]} faults */
export function drawFaults(faults) {
  const list = byId("fault-list");
  if (list.textContent !== faults.join("")) list.replaceChildren(...faults.map((text) => h("li", {}, text)));
  setAttributes(byId("faults-in-effect"), { hidden: !faults.length });
}

/** Shows the cluster's term, commit index, and fault tolerance in the header. */

import { faultTolerance, newestConfig } from "../cluster/quorum.js";
import { byId, setText } from "../page/dom.js";
import { count, digits } from "../page/number_format.js";

export class KeyFigures {
  /** @param {import("../run/player.js").Moment} moment */
  draw({ state, run }) {
    const servers = [...state.servers.values()];
    setText(byId("top-term"), digits(Math.max(0, ...servers.map(({ term }) => term))));
    setText(byId("top-commit"), digits(Math.max(0, ...servers.map(({ commit }) => commit))));
    const config = newestConfig(servers);
    setText(byId("top-tolerance"), config ? toleranceText(faultTolerance(config, state, run.names)) : "Unknown");
  }
}

/** @param {number} failures */
function toleranceText(failures) {
  if (failures < 0) return "No quorum";
  return failures ? count(failures, "failure") : "None";
}

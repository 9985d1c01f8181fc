/** Shows the cluster's term, commit index, and fault tolerance in the header. */

import { byId, setText } from "../page/dom.js";
import { count, digits } from "../page/number_format.js";
import { shownStatus } from "./shown_status.js";

export class KeyFigures {
  /** @param {import("../run/player.js").Moment} moment */
  draw(moment) {
    const servers = [...moment.state.servers.values()];
    setText(byId("top-term"), digits(Math.max(0, ...servers.map(({ term }) => term))));
    setText(byId("top-commit"), digits(Math.max(0, ...servers.map(({ commit }) => commit))));
    setText(byId("top-tolerance"), toleranceText(shownStatus(moment).tolerance));
  }
}

/** @param {number | null} failures */
function toleranceText(failures) {
  if (failures === null) return "Unknown";
  if (failures < 0) return "No quorum";
  return failures ? count(failures, "failure") : "None";
}

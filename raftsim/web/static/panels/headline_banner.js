/** Shows the cluster's status in the header, with an icon so that it doesn't rely on color alone. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { shownStatus } from "./shown_status.js";

/** @typedef {import("../run/player.js").Moment} Moment */

const ICONS = { good: "✓", weak: "!", bad: "✕", unknown: "?" };

/**
 * Return the headline for a run that has failed by this event, or "".
 * @param {import("../run/timeline_markers.js").TimelineMarkers} markers @param {number} seq
 */
function problemAt({ violation, failure }, seq) {
  if (violation && seq >= violation.seq) return `Invariant violated: ${violation.invariant}`;
  return failure && seq >= failure.seq ? "A check failed" : "";
}

export class HeadlineBanner {
  /** The most recently drawn headline. */
  text = "";
  /** Shows how long ago the displayed moment was. */
  #ago = h("span", { class: "ago" });

  /** @param {Moment} moment */
  draw(moment) {
    const { run, seq, time, live, returns } = moment;
    const problem = problemAt(run.markers, seq);
    const isPast = run.lost ? seq < run.count : run.live && !live && !returns;
    setText(this.#ago, isPast ? `${duration(run.end - time)} in the past` : returns ? "replay" : "");
    setAttributes(byId("player"), { "data-broken": !!problem });
    const { text, health } = problem ? /** @type {const} */ ({ text: problem, health: "bad" }) : shownStatus(moment);
    if (text === this.text) return;
    this.text = text;
    const icon = h("span", { class: "sign", "aria-hidden": "true" }, ICONS[health]);
    byId("headline").replaceChildren(icon, text, this.#ago);
    setAttributes(byId("headline"), { class: health, hidden: false });
    if (run.live) document.title = `${text} · raftsim`;
  }
}

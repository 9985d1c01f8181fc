/** Shows the results of a run's checks: a failed condition, each invariant, request outcomes, and lost messages. */

import { h, setText } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { outageSoFar } from "../run/outage.js";
import { INVARIANTS } from "../trace/invariants.js";
import { lossText } from "../trace/sentences.js";

/** @typedef {import("../run/player.js").Moment} Moment */

export class Checks {
  #drawn = "";

  /** @param {{verdict: Element, list: Element}} elements @param {(seq: number) => void} go */
  constructor(elements, go) {
    this.elements = elements;
    this.go = go;
  }

  /** @param {Moment} moment */
  draw({ run, seq, time, real, state }) {
    const { ok, refused, unknown, open } = run.history.outcomes(seq);
    const verdict = run.ending ? `Result: ${run.ending.verdict}. ` : "";
    const requests = `Requests so far: ${ok} ok, ${refused} refused, ${unknown} unknown, ${open} pending.`;
    const outage_s = outageSoFar(run, time);
    const leaderless = outage_s ? ` No leader for ${duration(outage_s)}.` : "";
    const losses = lossSummary(run.markers.lost, seq, !run.omitsLosses && state.cuts.size > 0);
    setText(this.elements.verdict, verdict + requests + leaderless + losses);
    const { violation, failure } = run.markers;
    const violated = violation && seq >= violation.seq ? violation : null;
    const applicableSince = run.ending?.judged ?? {};
    const applicable = Object.values(applicableSince).filter((since) => since <= time).length;
    const key = `${violated?.invariant} ${run.ending?.verdict} ${applicable} ${failure?.problem}`;
    if (key === this.#drawn) return;
    this.#drawn = key;
    if (!run.ending) {
      const liveNotice = real
        ? "Invariants are only checked in simulated runs."
        : "The simulation will pause if an invariant is violated.";
      const notice = run.live ? liveNotice : "Results will appear once the whole trace has loaded.";
      return this.elements.list.replaceChildren(h("li", { class: "notice" }, notice));
    }
    const sorted = [...INVARIANTS].sort(
      (a, b) => Number(b.name === violation?.invariant) - Number(a.name === violation?.invariant),
    );
    this.elements.list.replaceChildren(
      ...(failure ? [this.#failedCheck(failure)] : []),
      ...sorted.map(({ name, says }) => {
        const isViolated = name === violated?.invariant;
        const jumpButton =
          isViolated &&
          h("button", { type: "button", click: () => this.go(violated.seq) }, `violated at ${duration(violated.time)}`);
        const [sign, spokenStatus, status] = isViolated
          ? ["✖", "violated: "]
          : invariantStatus(time, applicableSince[name]);
        return h(
          "li",
          { class: isViolated && "broken" },
          h("span", { class: "sign" }, sign, h("span", { class: "sr" }, spokenStatus)),
          h("strong", {}, name),
          " ",
          jumpButton || status,
          h("span", { class: "says" }, says),
        );
      }),
    );
  }

  /** @param {import("../run/timeline_markers.js").Failure} failure */
  #failedCheck({ problem, time, seq }) {
    return h(
      "li",
      { class: "broken" },
      h("span", { class: "sign" }, "✖", h("span", { class: "sr" }, "failed: ")),
      h("strong", {}, problem),
      " ",
      h("button", { type: "button", click: () => this.go(seq) }, `failed at ${duration(time)}`),
    );
  }
}

/**
 * Return the icon and status for an invariant that hasn't been violated. An invariant is "not applicable" until it has
 * something to check.
 * @param {number} time @param {number} [since] the time when it first has something to check
 */
function invariantStatus(time, since = Infinity) {
  if (since <= time) return ["●", "holds: "];
  return ["○", "", since < Infinity ? `not applicable until ${duration(since)}` : "not applicable"];
}

/**
 * Summarize the lost messages by reason. A fault that has no effect proves nothing, so the summary points that out.
 * @param {Map<string, number[]>} lost @param {number} seq @param {boolean} isCut whether a cut should cause drops
 */
function lossSummary(lost, seq, isCut) {
  const totals = [...lost].map(([reason, events]) => ({
    why: reason,
    times: events.findLastIndex((event) => event <= seq) + 1,
  }));
  const losses = totals.filter(({ times: total }) => total);
  const parts = losses.map(({ why: reason, times: total }) => `${count(total, "message")} (${lossText(reason)})`);
  const hadNoEffect = isCut && !losses.some(({ why: reason }) => reason === "cut");
  return (
    (parts.length ? ` Lost: ${parts.join(", ")}.` : "") +
    (hadNoEffect ? " The partition hasn't blocked any messages yet." : "")
  );
}

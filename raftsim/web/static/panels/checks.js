/** Shows the results of a run's checks: each invariant, request outcomes, and lost messages. */

import { h, setText } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { INVARIANTS } from "../trace/invariants.js";
import { lossText } from "../trace/sentences.js";

/** @typedef {import("../run/player.js").Moment} Moment */

export class Checks {
  #drawn = "";

  /** @param {{verdict: Element, list: Element}} places @param {(seq: number) => void} go */
  constructor(places, go) {
    this.places = places;
    this.go = go;
  }

  /** @param {Moment} moment */
  draw({ run, seq, time, real, state }) {
    const { ok, refused, unknown, open } = run.history.outcomes(seq);
    const verdict = run.ending ? `Result: ${run.ending.verdict}. ` : "";
    const asked = `Requests so far: ${ok} ok, ${refused} refused, ${unknown} unknown, ${open} pending.`;
    const since = run.history.leaderless(seq);
    const headless = since ? ` No leader for ${duration(time - run.time(Math.max(since, run.first)))}.` : "";
    setText(
      this.places.verdict,
      verdict + asked + headless + felt(run.markers.lost, seq, !real && state.cuts.size > 0),
    );
    const { violation } = run.markers;
    const broken = violation && seq >= violation.seq ? violation : null;
    const judged = run.ending?.judged ?? {};
    const applicable = Object.values(judged).filter((since) => since <= time).length;
    const key = `${broken?.invariant} ${run.ending?.verdict} ${applicable}`;
    if (key === this.#drawn) return;
    this.#drawn = key;
    if (!run.ending) {
      const live = real
        ? "Invariants are only checked in simulated runs."
        : "The simulation will pause if an invariant is violated.";
      const why = run.live ? live : "Results will appear once the whole trace has loaded.";
      return this.places.list.replaceChildren(h("li", { class: "notice" }, why));
    }
    const sorted = [...INVARIANTS].sort(
      (one, other) => Number(other.name === violation?.invariant) - Number(one.name === violation?.invariant),
    );
    this.places.list.replaceChildren(
      ...sorted.map(({ name, says }) => {
        const isBroken = name === broken?.invariant;
        const place =
          isBroken &&
          h("button", { type: "button", click: () => this.go(broken.seq) }, `violated at ${duration(broken.time)}`);
        const [sign, word, idle] = isBroken ? ["✖", "violated: "] : standing(time, judged[name]);
        return h(
          "li",
          { class: isBroken && "broken" },
          h("span", { class: "sign" }, sign, h("span", { class: "sr" }, word)),
          h("strong", {}, name),
          " ",
          place || idle,
          h("span", { class: "says" }, says),
        );
      }),
    );
  }
}

/**
 * Return the icon and status for an invariant that hasn't been violated. An invariant is “not applicable” until it has
 * something to check.
 * @param {number} time @param {number} [since] the time when it first has something to check
 */
function standing(time, since = Infinity) {
  if (since <= time) return ["●", "holds: "];
  return ["○", "", since < Infinity ? `not applicable until ${duration(since)}` : "not applicable"];
}

/**
 * Summarize the lost messages by reason. A fault that has no effect proves nothing, so the summary points that out.
 * @param {Map<string, number[]>} lost @param {number} seq @param {boolean} isCut whether any links are cut
 */
function felt(lost, seq, isCut) {
  const until = [...lost].map(([why, places]) => ({ why, times: places.findLastIndex((place) => place <= seq) + 1 }));
  const losses = until.filter(({ times }) => times);
  const parts = losses.map(({ why, times }) => `${count(times, "message")} (${lossText(why)})`);
  const idle = isCut && !losses.some(({ why }) => why === "cut");
  return (
    (parts.length ? ` Lost: ${parts.join(", ")}.` : "") +
    (idle ? " The partition hasn't blocked any messages yet." : "")
  );
}

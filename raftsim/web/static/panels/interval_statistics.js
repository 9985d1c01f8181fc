/** Shows statistics for a time interval, which the user selects in the timeline or types in. */

import { byId, h, setAttributes } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { percentile, statistics } from "../run/run_statistics.js";
import { LEGEND } from "../trace/messages.js";
import { lossText } from "../trace/sentences.js";

/** @typedef {[from_s: number, to_s: number]} Part */

const CLIENTS = 6; // how many of the longest-waiting clients to list
const MESSAGES = LEGEND.map(([sign, name]) => [sign, name.split(":")[0]]); // names only, without their explanations

export class IntervalStatistics {
  /** @type {Part | null} */
  part = null;
  #drawn = "";

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal removes the listeners */
  constructor(player, signal) {
    this.player = player;
    const typed = () => this.show(byId("span-from").valueAsNumber, byId("span-to").valueAsNumber);
    byId("interval").addEventListener("change", typed, { signal });
    byId("unmeasure").addEventListener("click", () => this.close(), { signal });
    const [, from, to] = /^([\d.]+)-([\d.]+)$/.exec(urlValue("span")) ?? [];
    this.#take(from ? [Number(from), Number(to)] : null);
  }

  /**
   * Show the interval between two times in seconds, given in either order.
   * @param {number} one @param {number} other
   */
  show(one, other) {
    // Round, because 8.05 * 1000 is slightly more than 8050.
    const ms = (/** @type {number} */ time) => Math.round(Math.max(0, time) * 1e9) / 1e6;
    const [from, to] = [ms(Math.min(one, other)), ms(Math.max(one, other))];
    if (Number.isFinite(from + to)) this.#take([Math.floor(from) / 1000, Math.ceil(to) / 1000]);
  }

  close() {
    this.#take(null);
  }

  /** @param {Part | null} part */
  #take(part) {
    this.part = part;
    this.#drawn = "";
    // Update the inputs right away, because by the next frame the user may be typing in the other one.
    if (part) [byId("span-from").value, byId("span-to").value] = part;
    setAttributes(byId("interval"), { hidden: !part });
    const span = part?.join("-") ?? "";
    if (span !== urlValue("span")) setUrlValues({ span });
    this.player.changed();
  }

  draw() {
    if (!this.part) return;
    const { run } = this.player;
    const [from, to] = this.part;
    const end = Math.min(run.end, to);
    if (this.#drawn === String(end)) return; // later events don't change the statistics
    this.#drawn = String(end);
    const lines = tells(statistics(run, from, end));
    byId("figures").replaceChildren(...lines.flatMap(([what, text]) => [h("dt", {}, what), h("dd", {}, text)]));
  }
}

/**
 * Return a label and a formatted value for each statistic.
 * @param {import("../run/run_statistics.js").Statistics} found @returns {string[][]}
 */
function tells({ elections, leaderless_s, waits, took, ended, open, sent, lost }) {
  const longest = waits.map((wait_s, place) => ({ wait_s, client: place + 1 }));
  longest.sort((one, other) => other.wait_s - one.wait_s);
  const ends = Object.entries({ ...ended, open }).filter(([, number]) => number);
  return [
    ["Elections", String(elections)],
    ["No leader", duration(leaderless_s)],
    ["Longest waits", list(longest.slice(0, CLIENTS), ({ client, wait_s }) => `client ${client}: ${duration(wait_s)}`)],
    ["Requests", list(ends, ([outcome, number]) => `${number} ${outcome}`)],
    ...Object.entries(took).map(([asks, times]) => [
      `${asks === "read" ? "Read" : "Write"} latency`,
      `p50 ${duration(percentile(times, 0.5))}, p99 ${duration(percentile(times, 0.99))}`,
    ]),
    [
      "Messages",
      list(
        MESSAGES.filter(([sign]) => sent[sign]),
        ([sign, name]) => `${name} ${sent[sign]}`,
      ),
    ],
    ["Lost", list(Object.entries(lost), ([why, number]) => `${number}: ${lossText(why)}`)],
  ];
}

/** @template T @param {readonly T[]} things @param {(thing: T) => string} words */
const list = (things, words) => things.map(words).join(", ") || "none";

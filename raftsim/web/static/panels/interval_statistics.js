/** Shows statistics for a time interval, which the user selects in the timeline or types in. */

import { byId, h, setAttributes } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { percentile, statistics } from "../run/run_statistics.js";
import { LETTER_NAMES } from "../trace/messages.js";
import { lossText } from "../trace/sentences.js";

/** @typedef {[from_s: number, to_s: number]} Interval */

const MAX_CLIENTS = 6; // how many of the longest-waiting clients to list

export class IntervalStatistics {
  /** @type {Interval | null} */
  part = null;
  #drawn = "";

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal removes the listeners */
  constructor(player, signal) {
    this.player = player;
    const onInput = () => this.show(byId("span-from").valueAsNumber, byId("span-to").valueAsNumber);
    byId("interval").addEventListener("change", onInput, { signal });
    byId("unmeasure").addEventListener("click", () => this.close(), { signal });
    const [, from, to] = /^([\d.]+)-([\d.]+)$/.exec(urlValue("span")) ?? [];
    this.#select(from ? [Number(from), Number(to)] : null);
  }

  /**
   * Show the interval between two times in seconds, given in either order.
   * @param {number} first @param {number} second
   */
  show(first, second) {
    // Round, because 8.05 * 1000 is slightly more than 8050.
    const ms = (/** @type {number} */ time) => Math.round(Math.max(0, time) * 1e9) / 1e6;
    const [from, to] = [ms(Math.min(first, second)), ms(Math.max(first, second))];
    if (Number.isFinite(from + to)) this.#select([Math.floor(from) / 1000, Math.ceil(to) / 1000]);
  }

  close() {
    this.#select(null);
  }

  /** @param {Interval | null} interval */
  #select(interval) {
    this.part = interval;
    this.#drawn = "";
    // Update the inputs right away, because by the next frame the user may be typing in the other one.
    if (interval) [byId("span-from").value, byId("span-to").value] = interval;
    setAttributes(byId("interval"), { hidden: !interval });
    const span = interval?.join("-") ?? "";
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
    const rows = statisticRows(statistics(run, from, end), run.omitsLosses);
    byId("figures").replaceChildren(...rows.flatMap(([label, text]) => [h("dt", {}, label), h("dd", {}, text)]));
  }
}

/**
 * Return a label and a formatted value for each statistic.
 * @param {import("../run/run_statistics.js").Statistics} stats @param {boolean} omitsLosses @returns {string[][]}
 */
export function statisticRows({ elections, leaderless_s, waits, took, ended, open, sent, lost }, omitsLosses) {
  const longest = waits.map((wait_s, index) => ({ wait_s, client: index + 1 }));
  longest.sort((a, b) => b.wait_s - a.wait_s);
  const outcomes = Object.entries({ ...ended, open }).filter(([, total]) => total);
  const losses = Object.entries(lost).map(([reason, total]) => `${total}: ${lossText(reason)}`);
  if (omitsLosses) losses.push(losses.length ? "others not recorded" : "not recorded");
  return [
    ["Elections", String(elections)],
    ["No leader", leaderless_s === null ? "not measured" : duration(leaderless_s)],
    [
      "Longest waits",
      list(longest.slice(0, MAX_CLIENTS), ({ client, wait_s }) => `client ${client}: ${duration(wait_s)}`),
    ],
    ["Requests", list(outcomes, ([outcome, total]) => `${total} ${outcome}`)],
    ...Object.entries(took).map(([operation, times]) => [
      `${operation === "read" ? "Read" : "Write"} latency`,
      `p50 ${duration(percentile(times, 0.5))}, p99 ${duration(percentile(times, 0.99))}`,
    ]),
    [
      "Messages",
      list(
        LETTER_NAMES.filter(([sign]) => sent[sign]),
        ([sign, name]) => `${name} ${sent[sign]}`,
      ),
    ],
    ["Lost", list(losses, String)],
  ];
}

/** @template T @param {readonly T[]} items @param {(item: T) => string} format */
const list = (items, format) => items.map(format).join(", ") || "none";

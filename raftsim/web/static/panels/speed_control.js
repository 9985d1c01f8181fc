/** Controls the playback speed, or a simulated cluster's clock speed while the view is showing the present. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { digits, duration } from "../page/number_format.js";

/** @typedef {import("../run/player.js").Moment} Moment */

/** The initial width of a live cluster's timeline, in seconds. */
export const LIVE_S = 8;
/** In seconds of the run per second of real time. The menu also has the speed that the view started at. */
const SPEEDS = [0.001, 0.01, 0.1, 1, 10, 100];

/** Format a speed for the menu. @param {number} speed */
function speedText(speed) {
  if (speed === 1) return "real time";
  const factor = Number(Math.max(speed, 1 / speed).toPrecision(3));
  return `${digits(factor)}× ${speed < 1 ? "slower" : "faster"}`;
}

export class SpeedControl {
  #select = byId("speed");
  #speeds = SPEEDS;
  /** Explains why playback is running faster or slower than the selected speed. */
  #notice = h("p", { role: "status" });
  #skip = h("button", { type: "button", title: "Return to the selected speed (Esc)" }, "Skip");

  /**
   * @param {import("../run/player.js").Player} player
   * @param {import("../drawing/timeline.js").Timeline} timeline zoomed in while the cluster's clock runs slowly
   * @param {() => void} changed called after every change @param {AbortSignal} closed
   */
  constructor(player, timeline, changed, closed) {
    this.player = player;
    this.timeline = timeline;
    this.changed = changed;
    this.#offer(player.speed);
    this.#select.addEventListener("change", () => this.#set(Number(this.#select.value)), { signal: closed });
    this.#skip.addEventListener("click", () => player.skip());
    addEventListener("keydown", ({ key }) => key === "Escape" && player.pace.slowed && player.skip(), {
      signal: closed,
    });
    byId("pace")?.remove(); // left over from the previous run
    byId("cluster").append(h("div", { id: "pace" }, this.#notice, this.#skip));
  }

  /** Fill the menu with the usual speeds and this one. @param {number} speed */
  #offer(speed) {
    this.#speeds = [...new Set([...SPEEDS, speed])].sort((a, b) => a - b);
    this.#select.replaceChildren(...this.#speeds.map((value) => h("option", { value }, speedText(value))));
  }

  /** Select the next faster or slower speed. @param {1 | -1} step */
  change(step) {
    const index = this.#speeds.indexOf(Number(this.#select.value)) + step;
    this.#set(this.#speeds[Math.max(0, Math.min(this.#speeds.length - 1, index))]);
  }

  /** Whether the view is showing the present or catching up to it after an election. */
  get #isLive() {
    return this.player.live || this.player.returns;
  }

  /** @param {Moment} moment */
  draw({ live }) {
    const { clock, speed, playing, pace } = this.player;
    const selected = this.#isLive ? (clock?.usual ?? 1) : speed;
    if (!this.#speeds.includes(selected)) this.#offer(selected); // another client can set a cluster's clock
    this.#select.value = selected;
    const isReplaying = playing && !live;
    const quiet = pace.quiet_s && `fast-forwarding: no events for ${duration(pace.quiet_s)}`;
    const subject = pace.slowed?.entry ? "membership change" : "election";
    setText(this.#notice, (isReplaying && (pace.slowed ? `slow motion: ${subject}` : quiet)) || "");
    setAttributes(this.#skip, { hidden: !isReplaying || !pace.slowed });
  }

  /** @param {number} speed */
  #set(speed) {
    const { player, timeline } = this;
    if (player.clock && this.#isLive) {
      void player.clock.set(speed);
      timeline.width = (LIVE_S * Math.min(1, speed)) / player.axis.unit_s;
    } else player.playAt(speed);
    this.changed();
  }
}

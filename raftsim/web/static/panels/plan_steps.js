/**
 * Shows a maintenance plan's steps above the player in a `raftsim plan` report, each with the number of failures that
 * the cluster tolerates afterward. Clicking a step jumps to just after it.
 */

import { h, setAttributes, setText } from "../page/dom.js";
import { urlValue } from "../page/url_state.js";
import { terminalCommand } from "./replay_command.js";

/** @typedef {import("../run/player.js").Player} Player */
/** @typedef {{step: string, status: string, safe: boolean, detail: string, time_s: number | null}} Step */
/** @typedef {{title: string, verdict: string, safe: boolean, steps: Step[]}} PlanRun */

const ICONS = { good: "✓", bad: "✖" };
const ROUNDING_S = 1e-6; // trace timestamps are rounded

export class PlanSteps {
  #detail = h("p", { id: "plan-detail", role: "status" });
  #replay = h("div", { class: "row" });
  /** @type {HTMLButtonElement[]} */
  #buttons;
  /** The run that the steps belong to. @type {import("../run/run.js").Run | null} */
  #run = null;
  #isLinked = urlValue("event") !== ""; // whether the URL specifies where to start

  /** @param {PlanRun[]} runs the report's runs, in order @param {() => Player | undefined} player */
  constructor(runs, player) {
    const number = Number(urlValue("play")) - 1;
    const { title, verdict, safe, steps } = runs[number];
    this.steps = steps;
    this.player = player;
    this.#buttons = steps.map((step) => this.#button(step));
    const links = runs.map(({ title }, index) =>
      h("a", { class: "button", href: `#play=${index + 1}`, "aria-current": index === number && "page" }, title),
    );
    const kind = safe ? "good" : "bad";
    this.element = h(
      "section",
      { id: "plan", "aria-labelledby": "plan-verdict" },
      h("h2", { id: "plan-verdict", class: kind }, icon(kind), verdict),
      links.length > 1 && h("nav", { "aria-label": "Runs" }, ...links),
      h("ol", { "aria-label": title }, ...this.#buttons.map((button) => h("li", {}, button))),
      this.#detail,
      this.#replay,
    );
  }

  /** @param {Step} step */
  #button({ step, status, safe, time_s }) {
    const kind = safe ? "good" : "bad";
    const go = () => time_s !== null && this.player()?.seek(time_s + ROUNDING_S);
    const badge = status && h("span", { class: kind }, icon(kind), status);
    return h("button", { type: "button", disabled: time_s === null, click: go }, h("b", {}, step), badge);
  }

  /** Highlight the step at the current playback position. */
  draw() {
    const player = this.player();
    if (!player) return;
    if (!this.#run) {
      this.#run = player.run;
      if (!this.#isLinked) this.#buttons[0].click();
    }
    setAttributes(this.element, { hidden: player.run !== this.#run });
    const fails = this.#run.ending && this.#run.ending.verdict !== "pass";
    if (fails && !this.#replay.firstChild) this.#replay.append(...terminalCommand("run", this.#run, ""));
    const current = this.steps.findLastIndex(({ time_s }) => time_s !== null && time_s <= player.time + ROUNDING_S);
    for (const [index, button] of this.#buttons.entries()) {
      if (index !== current) setAttributes(button, { "aria-current": null });
      else if (!button.hasAttribute("aria-current")) {
        setAttributes(button, { "aria-current": "step" });
        button.scrollIntoView({ block: "nearest", inline: "nearest" });
      }
    }
    setText(this.#detail, this.steps[current]?.detail ?? "");
  }
}

/** @param {keyof typeof ICONS} kind */
const icon = (kind) => h("span", { class: "sign" }, `${ICONS[kind]} `);

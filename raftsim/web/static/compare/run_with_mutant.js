/** Reruns a scenario with a mutant injected and compares the result with the original run. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { canSearch, playRun, search } from "../page/server_requests.js";
import { isRepeatable, terminalCommand } from "../panels/replay_command.js";
import { BUGS } from "./mutants.js";

/** @typedef {import("../run/run.js").Run} Run */

const DESCRIPTIONS = new Map(BUGS.flatMap(({ bugs }) => bugs.map(({ id, story }) => [id, story])));

export class RunWithMutant {
  /** The run that the list of mutants applies to. @type {Run | undefined} */
  #run;

  /** @param {import("./second_run.js").SecondRun} pair */
  constructor(pair) {
    this.pair = pair;
    byId("rule").append(
      ...BUGS.map(({ subject, bugs }) =>
        h("optgroup", { label: subject }, ...bugs.map(({ id, title }) => h("option", { value: id }, title))),
      ),
    );
    setAttributes(byId("replay-rule"), { hidden: !canSearch });
    byId("rule").addEventListener("change", () => this.#describeBug());
    byId("pair-leave").addEventListener("click", () => this.draw());
    byId("break").addEventListener("click", () => {
      pair.begin();
      byId("rule").focus();
    });
    byId("rules").addEventListener("submit", (/** @type {Event} */ event) => {
      event.preventDefault();
      if (this.#run) void this.#play(this.#run);
    });
  }

  /** Show the mutants that can be injected into the first run. */
  draw() {
    const { first } = this.pair;
    const run = first?.complete ? first : undefined;
    if (run === this.#run) return;
    this.#run = run;
    const hidden = !run?.header.scenario || !isRepeatable(run);
    for (const id of ["break", "rules"]) setAttributes(byId(id), { hidden });
    if (!run) return;
    const { mutant } = run.header;
    for (const option of byId("rule").options) option.disabled = option.value === mutant;
    if (byId("rule").value === mutant) byId("rule").value = mutant ? "" : BUGS[0].bugs[0].id;
    byId("replayed").replaceChildren();
    this.#describeBug();
  }

  /** Describe the selected mutant. */
  #describeBug() {
    const mutant = byId("rule").value;
    setText(byId("rule-story"), DESCRIPTIONS.get(mutant) ?? "");
    if (!canSearch && this.#run) byId("replayed").replaceChildren(...terminalCommand("run", this.#run, mutant));
  }

  /** @param {Run} run */
  async #play({ header: { scenario, seed } }) {
    const status = byId("replayed");
    const stop = h("button", { type: "button", click: () => search({ search: "stop" }) }, "Stop");
    status.replaceChildren("Rerunning… ", stop);
    const { trace, error = "" } = await playRun(scenario, seed, byId("rule").value);
    if (!status.contains(stop)) return; // the UI has since switched to a different run
    status.replaceChildren(error);
    if (trace && !byId("pair").hidden) await this.pair.add(trace, { shows: 1 });
  }
}

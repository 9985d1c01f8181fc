/** Shows a progress bar and plays a recorded run while the browser loads the simulator for a live cluster. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { openTourRun } from "../page/server_requests.js";
import { readTrace } from "../run/read_trace.js";

/** @typedef {(run: import("../run/run.js").Run) => import("./run_view.js").RunView} Watch */

const RUN = "leader-crash";
const FRAME_GAP_MS = 40; // a higher frame rate would delay the cluster's startup by up to a second on two cores

export class ClusterStart {
  isOver = false;
  #text = h("p", {}, "Loading a cluster that you can break. In the meantime, here's a recorded run.");
  #bar = h("progress", { max: 1, value: 0, "aria-label": "Loading the cluster" });
  #row = h("div", { id: "loading", role: "status" }, this.#text, this.#bar);

  /**
   * @param {(progress: (fraction: number) => void) => void} watchLoading starts the cluster
   * @param {Watch} watch displays a run
   */
  constructor(watchLoading, watch) {
    byId("player").before(this.#row);
    watchLoading((fraction) => setAttributes(this.#bar, { value: fraction }));
    void this.#play(watch);
  }

  /** @param {Watch} watch */
  async #play(watch) {
    const { trace } = await openTourRun(RUN);
    const run = trace && (await readTrace(trace, () => {}));
    if (!run || this.isOver) return;
    const view = watch(run);
    view.player.frameGap_ms = FRAME_GAP_MS;
    view.act("play");
  }

  /** Remove the progress bar once the cluster is ready. */
  end() {
    this.isOver = true;
    this.#row.remove();
  }

  /** Explain why the cluster didn't start. The recorded run stays visible. @param {string} reason */
  fail(reason) {
    setText(this.#text, reason);
    this.#bar.remove();
  }
}

/** Streams the trace of a running cluster, starting with its last few minutes of history. */

import { followLines } from "../page/server_requests.js";
import { Run } from "./run.js";

const HISTORY_S = 300; // how much history to keep
const HEADER = '{"schema"'; // a simulated cluster starts a new trace when it's rewound

/**
 * Follow the cluster for as long as the page is open. Reconnecting after a lost connection starts a new run.
 * @param {(run: Run) => void} onNewRun @param {() => void} onEvents
 * @param {(title: string, reason: string) => void} onLost @param {boolean} isSimulated
 */
export function followCluster(onNewRun, onEvents, onLost, isSimulated) {
  /** @type {Run | null} */
  let run = null;
  /** The run being displayed. @type {Run | null} */
  let shown = null;
  const read = (/** @type {string} */ lines) => {
    for (const line of lines.split("\n").filter(Boolean)) {
      if (run && !line.startsWith(HEADER)) run.add(line);
      else run = new Run(line, true, isSimulated);
    }
  };
  const onLines = (/** @type {string} */ lines) => {
    read(lines);
    if (!run) return;
    run.forget(run.end - HISTORY_S);
    if (shown !== run) onNewRun((shown = run));
    onEvents();
  };
  followLines({ opened: () => (run = null), past: read, told: onLines, lost: onLost });
}

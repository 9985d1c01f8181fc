/**
 * The backend for a static site, which has no raftsim server.
 *
 * Tour and lecture runs are served as files. If `data-site` is `live`, raftsim runs in two Web Workers. One simulates a
 * cluster, and the other runs scenarios and searches.
 */

import { PythonWorker } from "./python_worker.js";

const acts = document.documentElement.dataset.site === "live";
const TRACE = '{"schema"'; // every trace starts with this
/** @type {PythonWorker | undefined} */
let cluster;
/** @type {PythonWorker | undefined} */
let searches;

/** @type {import("./server_requests.js").Host} */
export const siteFolder = {
  acts,

  ask: async (path, wish) => JSON.parse(await answerOf(path, wish)),

  async open(path, wish) {
    if (path.startsWith("tour/")) return openFile(`${path}.jsonl.gz`);
    const answer = await answerOf(path, wish);
    return answer.startsWith(TRACE) ? { trace: new Blob([answer]).stream() } : JSON.parse(answer);
  },

  watchLoading: acts ? (progress) => startedCluster().watchLoading(progress) : undefined,

  prepareRuns: acts ? () => void (searches ??= new PythonWorker("search")) : undefined,

  startTest: acts ? () => new PythonWorker("test") : undefined,

  follow({ told, lost }) {
    if (acts) startedCluster().follow(told, (why) => lost("Can't simulate a cluster in this browser", why));
    else
      lost("This site has no live cluster", "It only has recorded runs. To start a live cluster, run 'raftsim demo'.");
  },
};

/** @param {string} path */
async function openFile(path) {
  const answer = await fetch(path).catch(() => null);
  if (answer?.ok && answer.body) return { trace: answer.body };
  return { error: answer ? `File not found: ${path}` : "Can't reach this site's web server." };
}

/** @param {string} path @param {any} [wish] */
async function answerOf(path, wish) {
  if (!acts) return '{"error": "This site only has recorded runs."}';
  if (path !== "search") return startedCluster().ask(path, wish);
  if (wish.search === "stop" || searches?.isBusy) {
    searches?.end("the search was stopped"); // a new search also stops the previous one
    searches = undefined;
  }
  return wish.search === "stop" ? "{}" : (searches ??= new PythonWorker("search")).ask(path, wish);
}

/** Return the cluster's worker, starting it if necessary with the `seed` and `nodes` from the URL. */
function startedCluster() {
  const wanted = [...new URLSearchParams(location.search)].filter(([name]) => name === "seed" || name === "nodes");
  return (cluster ??= new PythonWorker(String(new URLSearchParams(wanted))));
}

/**
 * The backend for a static site, which has no raftsim server.
 *
 * Tour and lecture runs are served as files. If `data-site` is `live`, raftsim runs in two Web Workers. One simulates a
 * cluster, and the other runs scenarios and searches.
 */

import { PythonWorker } from "./python_worker.js";

const acts = document.documentElement.dataset.site === "live";
const TRACE_PREFIX = '{"schema"'; // the prefix of every trace
/** @type {PythonWorker | undefined} */
let cluster;
/** @type {PythonWorker | undefined} */
let searches;

/** @type {import("./server_requests.js").Host} */
export const siteFolder = {
  acts,

  ask: async (path, request) => JSON.parse(await askWorker(path, request)),

  async open(path, request) {
    if (path.startsWith("tour/")) return openFile(`${path}.jsonl.gz`);
    const response = await askWorker(path, request);
    return response.startsWith(TRACE_PREFIX) ? { trace: new Blob([response]).stream() } : JSON.parse(response);
  },

  watchLoading: acts ? (progress) => startedCluster().watchLoading(progress) : undefined,

  prepareRuns: acts ? () => void (searches ??= new PythonWorker("search")) : undefined,

  startTest: acts ? () => new PythonWorker("test") : undefined,

  follow({ told, lost }) {
    if (acts) startedCluster().follow(told, (reason) => lost("Can't simulate a cluster in this browser", reason));
    else
      lost("This site has no live cluster", "It only has recorded runs. To start a live cluster, run 'raftsim demo'.");
  },
};

/** @param {string} path */
async function openFile(path) {
  const response = await fetch(path).catch(() => null);
  if (response?.ok && response.body) return { trace: response.body };
  return { error: response ? `File not found: ${path}` : "Can't reach this site's web server." };
}

/** @param {string} path @param {any} [request] */
async function askWorker(path, request) {
  if (!acts) return '{"error": "This site only has recorded runs."}';
  if (path !== "search") return startedCluster().ask(path, request);
  if (request.search === "stop" || searches?.isBusy) {
    searches?.end("the search was stopped"); // a new search also stops the previous one
    searches = undefined;
  }
  return request.search === "stop" ? "{}" : (searches ??= new PythonWorker("search")).ask(path, request);
}

/** Return the cluster's worker, starting it if necessary with the `seed` and `nodes` from the URL. */
function startedCluster() {
  const params = [...new URLSearchParams(location.search)].filter(([name]) => name === "seed" || name === "nodes");
  return (cluster ??= new PythonWorker(String(new URLSearchParams(params))));
}

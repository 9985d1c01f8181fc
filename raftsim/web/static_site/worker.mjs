/**
 * The Web Worker script that runs raftsim in Python, off the UI's main thread.
 *
 * With `?search`, the worker runs scenarios and searches. With `?test`, it tests the user's Raft implementation.
 * Otherwise, it simulates a cluster, using the `seed` and `nodes` parameters in its URL.
 *
 * The UI sends `{number, path, body}`, and the worker responds with `{number, text}`. The worker also sends:
 * - `{lines}`: new lines of the live trace, or a test's progress
 * - `{progress}`: startup progress from 0 to 1, until the first `{lines}` message
 * - `{failure}`: an error message, if the worker can't start
 */

const params = new URLSearchParams(self.location.search);
const url = (/** @type {string} */ path) => new URL(path, import.meta.url).href;
const modules = url("pyodide/python.zip");
const DOWNLOAD_SHARE = 0.7; // The download's share of the progress bar. Pyodide's own files download in parallel.

/** @typedef {{number: number, path: string, body: string}} Request */
/** Requests that arrived before Python started. @type {Request[]} */
const queued = [];
/** The object from `worker_entry.py` that handles requests. @type {any} */
let host = null;

/** @param {Request} request */
function handle({ number, path, body }) {
  host.request(path, body, (/** @type {string} */ text) => postMessage({ number, text }));
}

self.onmessage = ({ data }) => (host ? handle(data) : queued.push(data));

/** Wrap a response so that it reports its download progress. @param {Response} response */
function withProgress(response) {
  const size = Number(response.headers.get("Content-Length"));
  let received = 0;
  const count = new TransformStream({
    transform(bytes, controller) {
      received += bytes.length;
      if (size) postMessage({ progress: DOWNLOAD_SHARE * Math.min(1, received / size) });
      controller.enqueue(bytes);
    },
  });
  return new Response(response.body?.pipeThrough(count), response);
}

async function startPython() {
  const fetchFile = self.fetch;
  self.fetch = async (file, options) => {
    const response = await fetchFile(file, options);
    return String(file) === modules && response.ok ? withProgress(response) : response;
  };
  const { loadPyodide } = await import(url("pyodide/pyodide.mjs"));
  const env = { PYTHONHASHSEED: "0" }; // the user's Raft may depend on set iteration order
  return loadPyodide({ indexURL: url("pyodide/"), stdLibURL: modules, env });
}

/** @param {any} cluster */
function turn(cluster) {
  setTimeout(turn, 1000 * cluster.turn(), cluster);
}

try {
  const python = await startPython();
  postMessage({ progress: 0.8 });
  const { import_from_archive } = python.pyimport("raftsim.web.static_site.compile_modules");
  const requests = import_from_archive("raftsim.cli.page.worker_entry");
  const send = (/** @type {string} */ lines) => postMessage({ lines });
  if (params.has("search")) host = requests.Searches();
  else if (params.has("test")) host = requests.OwnRaft(send);
  else {
    const seed = Number(params.get("seed") ?? Math.floor(Math.random() * 2 ** 32));
    host = requests.start_cluster(Number(params.get("nodes") ?? 5), seed, send);
    turn(host);
  }
  queued.splice(0).forEach(handle);
} catch (error) {
  const lines = String(error).trim().split("\n"); // the last line of a Python traceback is the error message
  postMessage({ failure: `The simulator failed to start: ${lines.at(-1)?.replace(/^[\w.]*Error: /, "")}` });
}

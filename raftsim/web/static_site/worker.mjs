/**
 * The script of a Web Worker: starts raftsim in Python, beside the page. With `?search` it plays and searches runs, with
 * `?test` it tests a Raft of the user, else it simulates a cluster, with the `seed` and the number of `nodes` in its URL.
 *
 * The page sends `{number, path, body}`. The worker answers `{number, text}`. On its own it sends `{lines}` of the live
 * trace, or about the progress of a test, `{progress}` from 0 to 1 until the first of them, and `{failure}` with a
 * sentence if it cannot start.
 */

const wanted = new URLSearchParams(self.location.search);
const url = (/** @type {string} */ path) => new URL(path, import.meta.url).href;
const modules = url("pyodide/python.zip");
const LOADED = 0.7; // the part of the progress that is the download; Pyodide's own files come at the same time

/** @typedef {{number: number, path: string, body: string}} Request */
/** Requests that came before Python has started. @type {Request[]} */
const early = [];
/** Answers the requests: an object of `worker_entry.py`. @type {any} */
let host = null;

/** @param {Request} request */
function take({ number, path, body }) {
  host.ask(path, body, (/** @type {string} */ text) => postMessage({ number, text }));
}

self.onmessage = ({ data }) => (host ? take(data) : early.push(data));

/** Tells how much of a file has arrived. @param {Response} response */
function counted(response) {
  const size = Number(response.headers.get("Content-Length"));
  let arrived = 0;
  const count = new TransformStream({
    transform(bytes, controller) {
      arrived += bytes.length;
      if (size) postMessage({ progress: LOADED * Math.min(1, arrived / size) });
      controller.enqueue(bytes);
    },
  });
  return new Response(response.body?.pipeThrough(count), response);
}

async function startPython() {
  const fetchFile = self.fetch;
  self.fetch = async (file, options) => {
    const response = await fetchFile(file, options);
    return String(file) === modules && response.ok ? counted(response) : response;
  };
  const { loadPyodide } = await import(url("pyodide/pyodide.mjs"));
  const env = { PYTHONHASHSEED: "0" }; // a Raft of the user may depend on the order of a set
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
  if (wanted.has("search")) host = requests.Searches();
  else if (wanted.has("test")) host = requests.OwnRaft(send);
  else {
    const seed = Number(wanted.get("seed") ?? Math.floor(Math.random() * 2 ** 32));
    host = requests.LiveCluster(Number(wanted.get("nodes") ?? 5), seed, send);
    turn(host);
  }
  early.splice(0).forEach(take);
} catch (error) {
  const lines = String(error).trim().split("\n"); // an error of Python ends with its message
  postMessage({ failure: `The simulator cannot start: ${lines.at(-1)?.replace(/^[\w.]*Error: /, "")}` });
}

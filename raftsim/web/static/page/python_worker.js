/**
 * A Web Worker that runs raftsim in Python, using the script `worker.mjs`. With `?search`, it runs scenarios and
 * searches. With `?test`, it tests the user's Raft. Otherwise, it simulates a cluster.
 *
 * The UI sends `{number, path, body}`, where `body` is JSON text, and the worker responds with `{number, text}`. The
 * worker also sends:
 * - `{progress}`: a number from 0 to 1, until Python has started
 * - `{lines}`: new lines of the live trace
 * - `{failure}`: an error message, if the worker can't start
 */

export class PythonWorker {
  /** Pending requests, keyed by number. @type {Map<number, (text: string) => void>} */
  #pending = new Map();
  #lastNumber = 0;
  #failure = "";
  /** Lines that arrived before the UI started following the cluster. @type {string[]} */
  #bufferedLines = [];
  /** @type {(lines: string) => void} */
  #onLines = (lines) => this.#bufferedLines.push(lines);
  /** @type {(fraction: number) => void} */
  #onProgress = () => {};
  /** @type {(reason: string) => void} */
  #onLost = () => {};

  /** @param {string} query */
  constructor(query) {
    this.worker = new Worker(`worker.mjs?${query}`, { type: "module" });
    this.worker.addEventListener("message", ({ data }) => this.#receive(data));
    this.worker.addEventListener("error", () => this.end("The simulator crashed. Reload the page."));
  }

  get isBusy() {
    return this.#pending.size > 0;
  }

  /**
   * Send a request and return the response text.
   * @param {string} path @param {object} [request] @returns {Promise<string>}
   */
  ask(path, request) {
    if (this.#failure) return Promise.resolve(JSON.stringify({ error: this.#failure }));
    const number = ++this.#lastNumber;
    this.worker.postMessage({ number, path, body: request ? JSON.stringify(request) : "" });
    return new Promise((resolve) => this.#pending.set(number, resolve));
  }

  /** @param {(fraction: number) => void} progress called with the fraction loaded, from 0 to 1 */
  watchLoading(progress) {
    this.#onProgress = progress;
  }

  /**
   * Subscribe to the trace's lines.
   * @param {(lines: string) => void} onLines @param {(reason: string) => void} onLost
   */
  follow(onLines, onLost) {
    this.#bufferedLines.splice(0).forEach(onLines);
    this.#onLines = onLines;
    this.#onLost = onLost;
    if (this.#failure) onLost(this.#failure);
  }

  /** Terminate the worker. Pending and future requests fail with the given error. @param {string} reason */
  end(reason) {
    this.worker.terminate();
    this.#failure = reason;
    for (const resolve of this.#pending.values()) resolve(JSON.stringify({ error: reason }));
    this.#pending.clear();
    this.#onLost(reason);
  }

  /** @param {{number?: number, text?: string, lines?: string, progress?: number, failure?: string}} message */
  #receive({ number = 0, text = "", lines, progress, failure }) {
    if (lines !== undefined) this.#onLines(lines);
    else if (progress !== undefined) this.#onProgress(progress);
    else if (failure) this.end(failure);
    else {
      this.#pending.get(number)?.(text);
      this.#pending.delete(number);
    }
  }
}

/** An editor where users write their own Raft and test it in the browser, just as `raftsim test` does in a terminal. */

import { h, saveFile, setAttributes, setText } from "../page/dom.js";
import { setUrlValues } from "../page/url_state.js";
import { CodeEditor } from "./code_editor.js";
import { TEMPLATE } from "./template.js";
import { failingLine, renderResult } from "./test_result.js";

const FILE = "my_raft.py";
const STORAGE_KEY = "raftsim-own-raft"; // localStorage key; storage may be blocked
const PARTS = ["elections", "replication", "persistence", "snapshots"]; // the values of `raftsim test -only`, in order
const INTRO = [
  "raftsim runs your Raft on several servers, injects network faults, and checks the invariants from the Raft paper.",
  "Your code stays in this browser, even after you close the tab. To continue in a terminal, save it to a file.",
];
const STOPPED =
  "You stopped the test. If it was stuck, your code is probably blocking indefinitely, for example on a lock.";

/**
 * `show` displays a trace below the editor, and `clear` removes it.
 * @typedef {{show: (trace: ReadableStream<Uint8Array<ArrayBuffer>>) => Promise<void>, clear: () => void}} Page
 */

export class OwnRaftPanel {
  /**
   * The worker is started ahead of time. Each worker runs only one test, because the user's code can modify its
   * interpreter.
   */
  #worker;
  #progress = h("p", {});
  #result = h("div", { role: "status" }, h("div", {}, ...INTRO.map((text) => h("p", {}, text))));
  #stop = h("button", { type: "button", hidden: true, click: () => this.#worker.end(STOPPED) }, "Stop");
  #part = h("select", { change: () => this.#saveDraft() }, ...PARTS.map(option), option("everything"));
  #file = h("input", { type: "file", accept: ".py", hidden: true, change: () => this.#open(this.#file.files) });
  #editor;

  /** @param {NonNullable<import("../page/server_requests.js").Host["startTest"]>} startPython @param {Page} page */
  constructor(startPython, page) {
    const { text, part } = loadDraft();
    this.startPython = startPython;
    this.page = page;
    this.#worker = startPython();
    this.#editor = new CodeEditor(FILE, text, () => this.#saveDraft());
    this.#part.value = part;
    const tools = h(
      "div",
      { class: "row" },
      h("h2", { id: "own-raft-title" }, "Write your own Raft"),
      h("label", {}, "Part ", this.#part),
      h("button", { type: "button", class: "main", click: () => this.#test() }, "Test"),
      this.#stop,
      this.#progress,
      h("button", { type: "button", click: () => this.#editor.replace(TEMPLATE) }, "New"),
      h("button", { type: "button", click: () => this.#file.click() }, "Open"),
      h("button", { type: "button", click: () => saveFile(new Blob([this.#editor.text]), FILE) }, "Save"),
      this.#file,
    );
    const attributes = { id: "own-raft", "aria-labelledby": "own-raft-title" };
    this.element = h("section", attributes, tools, this.#editor.element, this.#result);
    this.#editor.element.addEventListener("drop", (event) => {
      if (!event.dataTransfer?.files.length) return; // the user is dragging text, not a file
      event.preventDefault();
      event.stopPropagation(); // elsewhere on the page, a dropped file is opened as a trace
      void this.#open(event.dataTransfer.files);
    });
    page.clear();
  }

  /** Test the code, canceling any test that's still running. */
  async #test() {
    if (this.#worker.isBusy) this.#renewWorker();
    const worker = this.#worker;
    this.#editor.mark(0);
    this.#result.replaceChildren();
    setAttributes(this.#stop, { hidden: false });
    const showProgress = (/** @type {string} */ progress) => setText(this.#progress, progress);
    worker.watchLoading((fraction) => showProgress(`Loading Python: ${Math.round(fraction * 100)}%`));
    worker.follow(showProgress, () => {});
    const only = PARTS.includes(this.#part.value) ? this.#part.value : "";
    const response = await worker.ask("test", { text: this.#editor.text, only });
    if (worker !== this.#worker) return; // the user has started another test
    this.#renewWorker();
    setAttributes(this.#stop, { hidden: true });
    showProgress("");
    await this.#show(JSON.parse(response));
  }

  #renewWorker() {
    const previous = this.#worker;
    this.#worker = this.startPython();
    previous.end("");
  }

  /** @param {import("./test_result.js").TestResult} result */
  async #show(result) {
    const { failure, trace } = result;
    this.#result.replaceChildren(renderResult(result, (line) => this.#editor.go(line)));
    this.#editor.mark(failingLine(result));
    if (!trace) return this.page.clear();
    setUrlValues({ event: failure ? String(failure.event) : "", server: "" });
    await this.page.show(new Blob([trace]).stream());
  }

  /** @param {FileList | null} files */
  async #open(files) {
    const file = files?.[0];
    if (file) this.#editor.replace(await file.text());
    this.#file.value = ""; // so that the same file can be opened again
  }

  #saveDraft() {
    try {
      localStorage.setItem(STORAGE_KEY, JSON.stringify({ text: this.#editor.text, part: this.#part.value }));
    } catch {} // storage is blocked or full
  }
}

/** @param {string} name */
const option = (name) => h("option", {}, name);

/** Load the code and selected part from the previous visit. @returns {{text: string, part: string}} */
function loadDraft() {
  try {
    return JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "");
  } catch {
    return { text: TEMPLATE, part: PARTS[0] };
  }
}

/** A text area for Python code, with line numbers and a highlight for one line. */

import { h, setAttributes } from "../page/dom.js";

const INDENT = "    ";

export class CodeEditor {
  #lines = h("pre", { class: "lines", "aria-hidden": "true" });
  #mark = h("div", { class: "mark", hidden: true });
  #text;
  /** Whether the next Tab moves the focus out of the editor, because the last key was Escape. */
  #tabExits = false;

  /** @param {string} name the editor's accessible name @param {string} text @param {() => void} changed */
  constructor(name, text, changed) {
    this.#text = h("textarea", {
      "aria-label": name,
      "aria-description": "Press Tab to indent. To leave the editor, press Escape and then Tab.",
      wrap: "off",
      spellcheck: "false",
      autocapitalize: "off",
      autocomplete: "off",
      keydown: (/** @type {KeyboardEvent} */ event) => this.#handleKey(event),
      input: () => {
        this.mark(0);
        this.#resize();
        changed();
      },
    });
    this.element = h("div", { class: "code" }, this.#mark, this.#lines, this.#text);
    this.#text.value = text;
    this.#resize();
  }

  get text() {
    return this.#text.value;
  }

  /** Replace all of the text. The user can undo the change. @param {string} text */
  replace(text) {
    this.#text.focus();
    this.#text.select();
    this.#insert(text);
    this.#text.setSelectionRange(0, 0);
  }

  /** Highlight a line, counting from 1. Pass 0 to remove the highlight. @param {number} line */
  mark(line) {
    setAttributes(this.#mark, { hidden: !line });
    this.#mark.style.setProperty("--line", String(line - 1));
    if (line) this.#mark.scrollIntoView({ block: "nearest" });
  }

  /** Move the cursor to the start of a line. @param {number} line */
  go(line) {
    const lines = this.text.split("\n").slice(0, line - 1);
    const offset = lines.join("\n").length + (lines.length && 1);
    this.#text.focus();
    this.#text.setSelectionRange(offset, offset);
    this.mark(line);
  }

  /** Resize the text area to fit its contents, so that the container scrolls the code and line numbers together. */
  #resize() {
    const lines = this.text.split("\n");
    setAttributes(this.#text, { rows: lines.length, cols: Math.max(...lines.map((line) => line.length)) + 1 });
    this.#lines.textContent = lines.map((_, index) => index + 1).join("\n");
  }

  /** Return the start of the line that contains the given offset. @param {number} offset */
  #lineStart(offset) {
    return this.text.slice(0, offset).lastIndexOf("\n") + 1;
  }

  /** @param {KeyboardEvent} event */
  #handleKey(event) {
    const { key, shiftKey } = event;
    const exits = this.#tabExits && key === "Tab";
    this.#tabExits = key === "Escape" || (this.#tabExits && key === "Shift");
    if (exits || event.isComposing || !["Tab", "Enter"].includes(key)) return;
    event.preventDefault();
    if (key === "Enter") this.#breakLine();
    else this.#indent(shiftKey);
  }

  /** Start a new line at the same indentation, or one level deeper after a colon. */
  #breakLine() {
    const { selectionStart } = this.#text;
    const line = this.text.slice(this.#lineStart(selectionStart), selectionStart);
    this.#insert(`\n${/^ */.exec(line)}${/:\s*$/.test(line) ? INDENT : ""}`);
  }

  /** Insert spaces at the cursor, or indent or outdent the selected lines. @param {boolean} outdent */
  #indent(outdent) {
    const { selectionStart, selectionEnd } = this.#text;
    if (!outdent && selectionStart === selectionEnd) return this.#insert(INDENT);
    const start = this.#lineStart(selectionStart);
    const lines = this.text.slice(start, selectionEnd).split("\n");
    const shifted = lines.map((line) => (outdent ? line.replace(/^ {1,4}/, "") : line && INDENT + line)).join("\n");
    this.#text.setSelectionRange(start, selectionEnd);
    this.#insert(shifted);
    this.#text.setSelectionRange(start, start + shifted.length);
  }

  /**
   * Replace the selection as if the user had typed `text`. That's the only way to keep the edit undoable.
   * @param {string} text
   */
  #insert(text) {
    document.execCommand(text ? "insertText" : "delete", false, text);
  }
}

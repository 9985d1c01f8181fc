/**
 * The speaker notes window, which the lecturer moves to a screen that the class can't see. It shows the notes, the
 * current and next captions, and the time since it was opened. It forwards key presses to the main window.
 */

import { byId, h, setText } from "../page/dom.js";

/** @typedef {import("../guided_tour/stops.js").Stop} Stop */

const STYLE = {
  body: "margin: 0; padding: 24px; font: 22px/1.4 system-ui, sans-serif; color: #e6e6e1; background: #14171a;",
  note: "font-size: 30px;",
  quiet: "color: #9da7af;",
  time: "float: right; font-size: 34px; font-variant-numeric: tabular-nums;",
};

export class LecturerWindow {
  /** @type {Window | null} */
  #window = null;
  #openedAt = 0;
  #parts = {
    time: h("div", { role: "timer" }),
    now: h("p"),
    note: h("p"),
    next: h("p"),
  };

  /** @param {() => {stop: Stop, next: Stop | null} | null} shown returns the current and next stops */
  constructor(shown) {
    this.shown = shown;
    byId("notes-window").addEventListener("click", () => this.open());
    setInterval(() => this.#tick(), 1000);
  }

  open() {
    // Reuse the open window, which keeps its timer and key handler.
    if (this.#window && !this.#window.closed) return this.#window.focus();
    this.#window = window.open("", "raftsim-notes", "popup,width=760,height=520");
    if (!this.#window) return;
    const { document: page } = this.#window;
    const { time, now, note, next } = this.#parts;
    this.#openedAt = Date.now();
    page.title = "Notes · raftsim";
    page.documentElement.lang = "en";
    page.body.style.cssText = STYLE.body;
    for (const [part, style] of /** @type {const} */ ([
      [time, STYLE.time],
      [now, STYLE.quiet],
      [note, STYLE.note],
      [next, STYLE.quiet],
    ])) {
      part.style.cssText = style;
    }
    page.body.replaceChildren(time, now, note, next);
    page.addEventListener("keydown", ({ key }) => {
      document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
    });
    this.draw();
    this.#tick();
  }

  draw() {
    const shown = this.shown();
    if (!this.#window || this.#window.closed || !shown) return;
    const { now, note, next } = this.#parts;
    setText(now, `Now: ${shown.stop.text}`);
    setText(note, shown.stop.note);
    setText(next, shown.next ? `Next: ${shown.next.text}` : "This is the last step of the lesson.");
  }

  #tick() {
    if (!this.#window || this.#window.closed) return;
    const seconds = Math.floor((Date.now() - this.#openedAt) / 1000);
    setText(this.#parts.time, `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`);
  }
}

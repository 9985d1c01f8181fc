/**
 * The user's bookmarks, each with an optional label. They're stored in the URL, except when following live servers,
 * whose history exists only in this tab.
 */

import { byId, h, setAttributes } from "../page/dom.js";
import { duration } from "../page/number_format.js";
import { setUrlValues, urlValue } from "../page/url_state.js";

/** @typedef {import("../drawing/timeline.js").Bookmark} Bookmark */

export class Bookmarks {
  /** Sorted by time. Includes times that this run hasn't reached or has discarded. @type {Bookmark[]} */
  #all = [];
  /** The position of the bookmark whose label is being typed. */
  #pending = { time: 0, seq: 0 };
  #drawn = "";

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal removes the listeners */
  constructor(player, signal) {
    this.player = player;
    this.isPersistent = !player.run.served || !!player.clock;
    if (this.isPersistent) this.#all = bookmarksFromUrl();
    const [form, word] = [byId("noting"), byId("word")];
    const closeForm = () => {
      setAttributes(form, { hidden: true });
      word.blur(); // a hidden input keeps the focus until the next frame, so it could swallow a keystroke
    };
    form.addEventListener(
      "submit",
      (/** @type {Event} */ event) => {
        event.preventDefault();
        closeForm();
        this.#save([...this.#all, { ...this.#pending, word: word.value.trim() }]);
      },
      { signal },
    );
    word.addEventListener("keydown", (/** @type {KeyboardEvent} */ { key }) => key === "Escape" && closeForm(), {
      signal,
    });
  }

  /** Whether the user is typing a bookmark's label. */
  get isTyping() {
    return !byId("noting").hidden;
  }

  /** The bookmarks that fall within the current run. @returns {Bookmark[]} */
  get visible() {
    const { run } = this.player;
    return this.#all.filter(({ time }) => time >= run.time(run.first) && time <= run.end);
  }

  /** Bookmark the current time and prompt for a label, or remove the bookmark if there already is one. */
  mark() {
    const { time, seq } = this.player;
    const others = this.#all.filter((bookmark) => bookmark.time !== time);
    if (others.length < this.#all.length) return this.#save(others);
    this.#pending = { time, seq };
    byId("word").value = "";
    setAttributes(byId("noting"), { hidden: false });
    byId("word").focus();
  }

  /** Jump to the next or previous bookmark, and return whether there was one. @param {boolean} back */
  go(back) {
    const { player, visible } = this;
    const bookmark = back
      ? visible.findLast(({ time }) => time < player.time)
      : visible.find(({ time }) => time > player.time);
    if (bookmark) this.#show(bookmark);
    return !!bookmark;
  }

  /** @param {Bookmark} bookmark */
  #show({ time, seq }) {
    const { player } = this;
    if (player.run.time(seq) === time) player.go(seq);
    else player.seek(time);
  }

  /** Draw a button for each bookmark. */
  draw() {
    const { visible } = this;
    if (JSON.stringify(visible) === this.#drawn) return;
    this.#drawn = JSON.stringify(visible);
    byId("notes").replaceChildren(
      ...visible.map((bookmark) =>
        h(
          "button",
          { type: "button", click: () => this.#show(bookmark) },
          `⚑ ${bookmark.word || duration(bookmark.time)}`,
        ),
      ),
    );
  }

  /** @param {Bookmark[]} bookmarks */
  #save(bookmarks) {
    this.#all = bookmarks.sort((a, b) => a.time - b.time);
    if (this.isPersistent)
      setUrlValues({ marks: bookmarks.map(({ time, seq, word }) => `${time} ${seq} ${word}`).join("\n") });
    this.player.changed();
  }
}

/** Read the bookmarks from the URL. @returns {Bookmark[]} */
function bookmarksFromUrl() {
  const lines = urlValue("marks").split("\n").filter(Boolean);
  return lines.map((line) => {
    const [time, seq, ...words] = line.split(" ");
    return { time: Number(time) || 0, seq: Number(seq) || 0, word: words.join(" ") };
  });
}

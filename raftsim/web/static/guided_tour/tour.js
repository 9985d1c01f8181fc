/** The card for the guided tour and lectures, with a caption and navigation buttons. Other controls keep working. */

import { byId, h, setAttributes, setText } from "../page/dom.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { BadTrace } from "../trace/trace_format.js";
import { stop, stopsOf } from "./stops.js";
import { lastStep, Task, taskText } from "./task.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {import("../panels/run_view.js").RunView} RunView */
/** @typedef {import("./stops.js").Lesson} Lesson */
/** @typedef {import("./stops.js").Stop} Stop */
/**
 * `first` is the lesson to start with, and `load` loads a lesson's run. `play` simulates a scenario. Without it, there
 * are no challenges. A lecture stays on its last stop instead of ending.
 * @typedef {{lessons: Lesson[], first: number, isLecture: boolean, load: (run: string) => Promise<Run>,
 *   play?: (scenario: string, seed: string) => Promise<Run>}} Course
 */
/**
 * `watch` displays a run. `present` enters or exits presentation mode. `end` is called after the last lesson.
 * @typedef {{watch: (run: Run) => RunView, present: (isShown: boolean) => void, end: () => void,
 *   fail: (reason: string) => void}} Page
 */

const LAST_STOP = 1e6; // an index past the last stop of any lesson
const MOVE_S = 3; // playback time for one move in a challenge

export class Tour {
  #lesson = 0;
  #stopIndex = 0;
  /** The current lesson's stops. @type {Stop[]} */
  #stops = [];
  /** Null when no tour is active. @type {RunView | null} */
  #viewer = null;
  /** A request counter, used to ignore runs that finish loading after a newer request. */
  #request = 0;
  /** Cached runs by name, including the prefetched next one. @type {Map<string, Promise<Run>>} */
  #runs = new Map();
  /** The run to show after a wrong decision, or "" if there hasn't been one. */
  #wrongRun = "";
  /** The challenge at the current stop. @type {Task | null} */
  #task = null;

  /** @param {Course} course @param {Page} page */
  constructor(course, page) {
    this.course = course;
    this.page = page;
    byId("tour-next").addEventListener("click", () => this.#next());
    byId("tour-back").addEventListener("click", () => this.#back());
    byId("tour-leave").addEventListener("click", () => this.leave());
    byId("tour-lessons").replaceChildren(
      ...course.lessons.map(({ title }, index) => {
        const click = () => void this.go(index, 0);
        const label = `${index + 1}. ${title}`;
        return h("li", {}, h("button", { type: "button", title, "aria-label": label, click }, index + 1));
      }),
    );
  }

  /** The current and next stops, or null when no tour is active. */
  get shown() {
    return this.#viewer && { stop: this.#stops[this.#stopIndex], next: this.#stops[this.#stopIndex + 1] ?? null };
  }

  /** Resume at the stop given in the URL. */
  resume() {
    const [, lesson, stopIndex] = /(\d+)\.(\d+)/.exec(urlValue("stop")) ?? [0, this.course.first, 0];
    return this.go(Math.min(Number(lesson), this.course.lessons.length - 1), Number(stopIndex));
  }

  /**
   * @param {number} lessonIndex the lesson's index
   * @param {number} stopIndex the stop's index
   * @param {string} [clicked] the server or answer that the user clicked to get here
   */
  async go(lessonIndex, stopIndex, clicked = "") {
    const lesson = this.course.lessons[lessonIndex];
    const request = ++this.#request;
    if (lessonIndex !== this.#lesson || !stopIndex) this.#wrongRun = "";
    try {
      const run = await this.#load(this.#wrongRun || lesson.run);
      if (request !== this.#request) return;
      const isNext = this.#viewer && lessonIndex === this.#lesson && stopIndex === this.#stopIndex + 1;
      const from = isNext ? this.#stops[this.#stopIndex].seq : 0;
      this.#stops = lesson.stops?.(run, clicked) ?? stopsOf(run);
      const { task } = lesson;
      const { play } = this.course;
      if (task && play) this.#stops.push(stop(lastStep(run), taskText(task), { clickable: [...run.names.ids.keys()] }));
      this.#lesson = lessonIndex;
      this.#stopIndex = Math.min(stopIndex, this.#stops.length - 1);
      this.#task = task && play && this.#stopIndex === this.#stops.length - 1 ? new Task(task, run, play) : null;
      const { seq, transitionText } = this.#stops[this.#stopIndex];
      this.#play(run, from, transitionText ? run.time(seq) - run.time(from) : undefined);
      setUrlValues({ stop: `${lessonIndex}.${lesson.decision ? 0 : this.#stopIndex}` });
      const following = this.course.lessons[lessonIndex + 1];
      if (following) this.#load(following.run).catch(() => {}); // prefetch while the user reads
    } catch (error) {
      if (!(error instanceof BadTrace)) throw error;
      this.leave();
      this.page.fail(error.message);
    }
  }

  /**
   * Show the current stop.
   * @param {Run} run @param {number} from the event to play from, or 0 to jump straight to the stop
   * @param {number} [seconds]
   */
  #play(run, from, seconds) {
    const isNew = this.#viewer?.run !== run;
    const viewer = (this.#viewer = isNew || !this.#viewer ? this.page.watch(run) : this.#viewer);
    const { player } = viewer;
    const { seq } = this.#stops[this.#stopIndex];
    viewer.onServerClick = (name) => this.#handleClick(name);
    viewer.showPanel("logs");
    if (this.course.lessons[this.#lesson].isPlain) player.draw(true);
    if (isNew || !from) player.go(from || seq);
    if (from) player.playTo(seq, seconds);
    this.#drawCard();
  }

  leave() {
    this.#request += 1;
    if (!this.#viewer) return;
    this.#viewer.onServerClick = () => false;
    this.#viewer = null;
    this.page.present(false);
    setAttributes(byId("tour"), { hidden: true });
    setAttributes(document.body, { "data-tour": null, "data-unnamed": null });
    setUrlValues({ stop: "" });
    // Update the URL so that a reload shows the same point in the run.
    const run = this.#wrongRun || this.course.lessons[this.#lesson].run;
    if (location.protocol !== "file:") history.replaceState(null, "", `?run=${run}${location.hash}`);
    this.draw();
  }

  /** Handle a presenter's next or previous command. @param {string} command */
  handle(command) {
    if (!this.#viewer || (command !== "advance" && command !== "return")) return false;
    if (command === "return") this.#back();
    // Stay on the last stop, in case the presenter presses the key one time too many.
    else if (this.#hasNext && !this.#stops[this.#stopIndex].choices.length) this.#next();
    return true;
  }

  /** Show the stop's caption or transition text, and highlight the clickable servers. Called after every redraw. */
  draw() {
    const clickableServers = this.#clickableServers;
    for (const server of /** @type {NodeListOf<SVGElement>} */ (document.querySelectorAll(".server"))) {
      setAttributes(server, { "data-touchable": clickableServers.includes(server.dataset.name ?? "") });
    }
    if (!this.#viewer) return;
    const { text, transitionText } = this.#stops[this.#stopIndex];
    setText(byId("tour-text"), this.#isInTransition ? transitionText : text);
  }

  /** Whether playback is still approaching a stop whose caption would give away the outcome. */
  get #isInTransition() {
    return (
      !!this.#viewer?.player.playing && !!this.#viewer.player.goal && !!this.#stops[this.#stopIndex].transitionText
    );
  }

  get #clickableServers() {
    return this.#viewer && !this.#isInTransition ? this.#stops[this.#stopIndex].clickable : [];
  }

  /**
   * Return whether the tour handles this click on a server. If it doesn't, the click selects the server.
   * @param {string} name
   */
  #handleClick(name) {
    if (!this.#clickableServers.includes(name)) return !!this.course.lessons[this.#lesson].isPlain;
    void (this.#task ? this.#move(this.#task, name) : this.go(this.#lesson, this.#stopIndex + 1, name));
    return true;
  }

  /** @param {Task} task @param {string} name the server that was clicked */
  async #move(task, name) {
    const request = ++this.#request;
    const { seq, clickable } = this.#stops[this.#stopIndex];
    const show = (/** @type {Stop} */ stop) => {
      this.#stops[this.#stopIndex] = { ...stop, retryLabel: "Start over" };
      this.#drawCard();
    };
    const transitionText = `Simulating your move on ${name}…`;
    show(stop(seq, transitionText));
    try {
      const text = await task.move(name);
      if (request !== this.#request) return;
      show(stop(lastStep(task.run), text, { transitionText, clickable: task.isSolved ? [] : clickable }));
      this.#play(task.run, seq, MOVE_S);
    } catch (error) {
      if (!(error instanceof BadTrace)) throw error;
      if (request === this.#request) show(stop(seq, `Can't make this move: ${error.message}`, { clickable }));
    }
  }

  /** @param {number} choice */
  #decide(choice) {
    const { run, decision } = this.course.lessons[this.#lesson];
    this.#wrongRun = choice === decision?.correct ? "" : `${run}/${decision?.mutant}`;
    void this.go(this.#lesson, 1);
  }

  get #hasNext() {
    return this.#stopIndex + 1 < this.#stops.length || this.#lesson + 1 < this.course.lessons.length;
  }

  #next() {
    if (this.#stopIndex + 1 < this.#stops.length) return void this.go(this.#lesson, this.#stopIndex + 1);
    if (this.#hasNext) return void this.go(this.#lesson + 1, 0);
    this.leave();
    this.page.end();
  }

  #back() {
    const isDecision = this.course.lessons[this.#lesson - 1]?.decision;
    if (this.#stopIndex) void this.go(this.#lesson, this.#stopIndex - 1);
    else if (this.#lesson) void this.go(this.#lesson - 1, isDecision ? 0 : LAST_STOP);
  }

  /** The label of the Next button, or "" to hide it. */
  get #nextLabel() {
    const { lessons, isLecture, play } = this.course;
    const { label, clickable, choices, guesses, retryLabel } = this.#stops[this.#stopIndex];
    const remaining = this.#stops.length - 1 - this.#stopIndex;
    if (label || choices.length || guesses.length || (clickable.length && !this.#task)) return label;
    if (remaining || (retryLabel && this.#hasNext))
      return remaining === 1 && play && lessons[this.#lesson].task ? "Now you try" : "Next";
    return this.#hasNext ? `Next: ${lessons[this.#lesson + 1].title}` : isLecture ? "" : "Finish the tour";
  }

  #drawCard() {
    const { isLecture, lessons } = this.course;
    const { title, isPlain, unnamed = [] } = lessons[this.#lesson];
    const { isQuestion, choices, guesses, retryLabel } = this.#stops[this.#stopIndex];
    const hadFocus = byId("tour").hidden || byId("tour").contains(document.activeElement);
    const captions = this.#stops.slice(0, this.#stopIndex + 1).map(({ text }) => text);
    setAttributes(document.body, {
      "data-tour": isPlain ? "plain" : isLecture ? "lecture" : "lesson",
      "data-unnamed": unnamed.filter((keyword) => !captions.some((text) => text.includes(` ${keyword}`))).join(" "),
    });
    setText(byId("tour-title"), title);
    setText(byId("tour-progress"), `${this.#stopIndex + 1} of ${this.#stops.length}`);
    setAttributes(byId("tour-text"), { class: isQuestion && "question" });
    byId("tour-room").replaceChildren(...this.#stops.map(({ text }) => h("p", {}, text)));
    const button = (/** @type {string} */ label, /** @type {() => void} */ click) =>
      h("button", { type: "button", click }, label);
    byId("tour-choices").replaceChildren(
      ...choices.map((label, choice) => button(label, () => this.#decide(choice))),
      ...guesses.map((guess) => button(guess, () => void this.go(this.#lesson, this.#stopIndex + 1, guess))),
      retryLabel && button(retryLabel, () => void this.go(this.#lesson, this.#task ? this.#stopIndex : 0)),
    );
    const label = this.#nextLabel;
    setText(byId("tour-next"), label);
    setAttributes(byId("tour-next"), { hidden: !label, class: (!this.#task || this.#task.isSolved) && "main" });
    setAttributes(byId("tour-back"), { disabled: !this.#stopIndex && !this.#lesson });
    setAttributes(byId("tour-leave"), { "aria-label": isLecture ? "Exit the lecture" : "Exit the tour" });
    for (const [index, item] of [...byId("tour-lessons").children].entries()) {
      setAttributes(item.firstChild, { "aria-current": index === this.#lesson && "step" });
    }
    if (byId("tour").hidden) this.page.present(true);
    setAttributes(byId("tour"), { hidden: false });
    // The focused button may have been removed.
    if (hadFocus) byId(label ? "tour-next" : "tour-text").focus({ preventScroll: true });
    this.draw();
  }

  /** @param {string} name */
  #load(name) {
    let run = this.#runs.get(name);
    if (!run) {
      run = this.course.load(name);
      this.#runs.set(name, run);
      run.catch(() => this.#runs.delete(name)); // allow a retry
    }
    return run;
  }
}

/** Displays one run. All panels show the same point in the run, and commands change that point. */

import { ClusterDiagram } from "../drawing/cluster_diagram.js";
import { saveSvg } from "../drawing/diagram_file.js";
import { Overview } from "../drawing/overview.js";
import { Timeline } from "../drawing/timeline.js";
import { byId, h, setAttributes, setText } from "../page/dom.js";
import { count, duration } from "../page/number_format.js";
import { setUrlValues, urlValue } from "../page/url_state.js";
import { eventText } from "../run/event_text.js";
import { Player } from "../run/player.js";
import { Bookmarks } from "./bookmarks.js";
import { ChangePanel } from "./change_panel.js";
import { Checks } from "./checks.js";
import { EventsPanel } from "./events_panel.js";
import { failureSummary } from "./failure_summary.js";
import { HeadlineBanner } from "./headline_banner.js";
import { IntervalStatistics } from "./interval_statistics.js";
import { KeyFigures } from "./key_figures.js";
import { Linearizability } from "./linearizability.js";
import { Logs } from "./logs.js";
import { clickTab, drawTabs, openLinkedPanels, openPanels, selectTab } from "./panel_tabs.js";
import { Search } from "./search.js";
import { ServerConfiguration } from "./server_configuration.js";
import { ServersTable } from "./servers_table.js";
import { Sound } from "./sound.js";
import { LIVE_S, SpeedControl } from "./speed_control.js";

/** @typedef {import("../run/run.js").Run} Run */

const TEXT_UPDATE_MS = 125; // minimum time between text updates during playback
const ANNOUNCE_MS = 2000; // minimum time between screen reader announcements
const SKIP_S = 0.1;
const ELECTION_S = 1; // maximum election timeout, if the scenario doesn't set one

export class RunView {
  /**
   * Called when a server is clicked. Return true to keep the click from selecting the server.
   * @type {(name: string) => boolean}
   */
  onServerClick = () => false;
  #closed = new AbortController();
  #frame = 0;
  #announcedAt = 0;
  #drawnAt = 0;
  #firstSeq = 0;

  /**
   * @param {Run} run @param {() => void} drawn called after every redraw
   * @param {import("../run/simulated_clock.js").SimulatedClock | null} clock the clock, if the user can control it
   * @param {boolean} isSimulated whether the running cluster is simulated
   */
  constructor(run, drawn, clock, isSimulated) {
    const player = (this.player = new Player(run, () => this.#changed(), clock));
    const go = (/** @type {number} */ seq, origin = 0) => player.go(seq, origin);
    const choose = (/** @type {string} */ name) => this.#choose(name);
    const elements = { ring: byId("ring"), quorum: byId("quorum"), standing: byId("standing"), flaws: byId("flaws") };
    this.run = run;
    this.clock = clock;
    this.isSimulated = isSimulated;
    this.drawn = drawn;
    this.diagram = new ClusterDiagram(elements, choose, maxElectionTimeout(run.header.scenario));
    this.logs = new Logs(byId("rows"), (query) => this.#searchFor(query));
    this.interval = new IntervalStatistics(player, this.#closed.signal);
    const measure = (/** @type {number} */ from, /** @type {number} */ to) => this.interval.show(from, to);
    this.timeline = new Timeline(byId("diagram"), go, measure, () => this.#changed(), this.#closed.signal);
    this.speed = new SpeedControl(player, this.timeline, () => this.#changed(), this.#closed.signal);
    this.headline = new HeadlineBanner();
    this.overview = new Overview(byId("overview"));
    this.events = new EventsPanel(
      { what: byId("what"), terms: byId("terms"), why: byId("why"), events: byId("told") },
      go,
    );
    this.table = new ServersTable(byId("servers"));
    this.bookmarks = new Bookmarks(player, this.#closed.signal);
    this.sound = new Sound(player, this.#closed.signal);
    this.checks = new Checks({ verdict: byId("verdict"), list: byId("invariants") }, go);
    this.linearizability = new Linearizability(byId("seen"), run, go);
    const { headline, diagram, logs, events, table, speed } = this;
    const others = [this.checks, this.linearizability, this.interval, this.bookmarks, this.sound];
    const membership = [new ChangePanel(player, this.#closed.signal), new ServerConfiguration()];
    this.panels = [headline, new KeyFigures(), diagram, logs, events, table, speed, ...membership, ...others];
    this.#addListeners();
    this.search = new Search(player, this.#closed.signal);
  }

  /** Start at the position in the URL, or at the first interesting event if there isn't one. */
  begin() {
    const { run, player } = this;
    this.#drawHeader();
    // The story of a violation includes its causes and the entries involved.
    if (!openLinkedPanels()) {
      if (run.markers.violation) openPanels("logs", "causes");
      else if (run.markers.failure) openPanels("checks");
    }
    if (run.live) {
      player.draw(true);
      this.timeline.width = LIVE_S / player.axis.unit_s;
      byId("even").checked = true;
      this.timeline.beats = byId("beats").checked = true; // an idle cluster sends nothing else
      player.follow();
      return;
    }
    player.chosen = run.names.ids.has(urlValue("server")) ? urlValue("server") : null;
    if (Number(urlValue("width"))) this.timeline.zoom(Number(urlValue("width")) / this.timeline.width);
    player.go(firstEvent(run));
    this.#firstSeq = player.seq;
  }

  /** Whether the user has yet to interact with the view. */
  get isUntouched() {
    const { playing, seq, chosen } = this.player;
    return !playing && !chosen && seq === this.#firstSeq && !this.bookmarks.isTyping;
  }

  /** Pick up the run's new events. */
  extend() {
    const { player, run } = this;
    this.#drawHeader();
    player.extend();
    // A violation stops the clock.
    if ((player.live || player.returns) && run.ending) player.go(run.markers.violation?.seq ?? run.count);
    void this.search.extend();
  }

  /** Switch to showing the history of a cluster that has stopped responding. */
  lose() {
    if (!this.run.live) return;
    const isPresent = this.player.isPresent;
    Object.assign(this.run, { served: false, lost: true });
    this.#drawHeader();
    if (isPresent) this.player.go(this.run.count);
    else this.#changed();
  }

  close() {
    this.player.playing = false;
    this.#closed.abort();
  }

  /** Run a key or button command. @param {string} command @param {boolean} [back] */
  act(command, back = false) {
    const { player, run } = this;
    const jump = (/** @type {string} */ kind) => {
      if (!player.jump(kind, back ? -1 : 1))
        this.#announce(`No ${back ? "earlier" : "later"} ${kind === "interesting" ? "important event" : kind}.`);
    };
    /** @type {Record<string, () => void>} */
    const commands = {
      play: () => player.toggle(),
      on: () => player.go(player.seq + 1),
      back: () => player.go(player.seq - 1),
      skip: () => player.seek(player.time + SKIP_S),
      rewind: () => player.seek(player.time - SKIP_S),
      later: () => jump("interesting"),
      earlier: () => void player.jump("interesting", -1),
      advance: () => this.#present(1),
      return: () => this.#present(-1),
      save: () => saveSvg(this.diagram.picture(player.moment), `${run.title || "raftsim"}-${player.seq}`),
      why: () => {
        openPanels("causes");
        this.#changed();
        if (!player.why()) this.#announce("This event has no recorded cause.");
      },
      slower: () => this.speed.change(-1),
      faster: () => this.speed.change(1),
      closer: () => this.#zoom(0.7),
      farther: () => this.#zoom(1.4),
      start: () => player.go(0),
      end: () => player.go(run.count),
      now: () => run.live && player.follow(),
      measure: () => this.#measure(),
      mark: () => this.bookmarks.mark(),
      marked: () => this.bookmarks.go(back) || this.#announce(`No ${back ? "earlier" : "later"} bookmark.`),
      hit: () => this.search.go(back),
      search: () => {
        this.#showEvents();
        byId("find").select();
      },
      tables: () => {
        setAttributes(byId("servers"), { tabindex: byId("player").classList.toggle("tables") ? 0 : null });
        this.#changed(); // the table takes space away from the diagram
      },
    };
    if (!this.#controlClock(command)) (commands[command] ?? (() => jump(command)))();
  }

  /** Play up to the next important event, or go back to the previous one. @param {1 | -1} step */
  #present(step) {
    const { player, run } = this;
    const seq = run.markers.adjacent("interesting", player.seq, step);
    if (seq && step > 0) player.playTo(seq);
    else if (seq) player.go(seq);
    else if (step > 0 && run.live) player.follow();
  }

  /** @param {string} query */
  #searchFor(query) {
    this.search.ask(query);
    if (query) this.#showEvents();
  }

  #showEvents() {
    this.showPanel("story");
    byId("search").scrollIntoView({ block: "nearest" });
  }

  /**
   * Apply a play or step command to a simulated cluster's clock if the view is showing the present. Return whether the
   * command was handled.
   * @param {string} command
   */
  #controlClock(command) {
    const { clock, player, run } = this;
    if (!clock || !run.live || !(player.isPresent || player.seq >= run.count)) return false;
    /** @type {Record<string, () => Promise<unknown>>} */
    const commands = {
      play: () => clock.toggle(),
      on: () => (clock.speed ? clock.set(0) : clock.step()),
    };
    if (!commands[command]) return false;
    player.follow();
    void commands[command]().then(() => this.#changed());
    return true;
  }

  /** @param {number} number the server's number, counting from 1 */
  choose(number) {
    const name = [...this.run.names.ids.keys()][number - 1];
    if (name) this.#choose(name);
  }

  /**
   * Select a server. Its actions are drawn on the very next frame, in case the user presses a key right away.
   * @param {string} name
   */
  #choose(name) {
    if (this.onServerClick(name)) return;
    this.#drawnAt = 0;
    this.player.choose(name);
  }

  #addListeners() {
    const { signal } = this.#closed;
    const on = (/** @type {string} */ id, /** @type {string} */ event, /** @type {(event: any) => void} */ act) =>
      byId(id).addEventListener(event, act, { signal });
    on("player", "click", ({ target }) => {
      const button = target.closest("[data-do], .tabs [data-tab]");
      if (button?.dataset.do) this.act(button.dataset.do);
      else if (button) {
        clickTab(button.dataset.tab);
        this.#changed();
      }
    });
    on("scrub", "input", ({ target }) => {
      this.player.seek(this.player.axis.time(Number(target.value)));
    });
    on("beats", "change", ({ target }) => {
      this.timeline.beats = target.checked;
      this.#changed();
    });
    on("even", "change", ({ target }) => this.player.draw(target.checked));
    addEventListener("resize", () => this.#changed(), { signal });
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#changed(), { signal });
    this.timeline.beats = byId("beats").checked;
    if (byId("even").checked) this.player.draw(true);
    drawTabs();
  }

  #drawHeader() {
    const { header, ending, live, lost } = this.run;
    setAttributes(document.body, { "data-live": live });
    if (live || lost) {
      const where = this.isSimulated ? `seed ${header.seed}` : "on this machine";
      setText(byId("title"), this.isSimulated ? "Simulation" : "Live cluster");
      setText(byId("facts"), `${count(this.run.present.servers.size, "server")}, ${where}`);
      setAttributes(byId("alarm"), { hidden: true });
      setAttributes(byId("now"), { hidden: lost });
      return;
    }
    setAttributes(byId("now"), { hidden: true });
    const title = this.run.title || "Simulation"; // an interactive simulation's scenario may be unnamed
    document.title = `${title}${header.mutant && `, mutant ${header.mutant}`} · raftsim`;
    setText(byId("title"), title);
    const mutantBadge = header.mutant ? h("span", { class: "mutant" }, `mutant: ${header.mutant}`) : "";
    const verdict = ending ? h("span", { class: `verdict ${ending.verdict}` }, ending.verdict) : "";
    byId("facts").replaceChildren(
      `${count(this.run.present.servers.size, "server")}, seed ${header.seed}, `,
      `${count(this.run.count - this.run.first, "event")} in ${duration(this.run.end - this.run.time(this.run.first))} `,
      mutantBadge,
      " ",
      verdict,
    );
    const lines = failureSummary(this.run, (seq) => this.player.go(seq));
    byId("alarm").replaceChildren(...lines);
    setAttributes(byId("alarm"), { hidden: !lines.length });
  }

  /** @param {number} factor */
  #zoom(factor) {
    openPanels("timeline");
    this.timeline.zoom(factor);
    if (!this.run.live) setUrlValues({ width: this.timeline.width.toPrecision(3) });
    this.#changed();
  }

  /** Show or hide statistics for the visible part of the timeline. */
  #measure() {
    if (this.interval.part) return this.interval.close();
    openPanels("timeline");
    this.showPanel("timeline");
    this.#draw(); // the timeline has no visible range until it's drawn
    const { axis } = this.player;
    const [from, to] = this.timeline.sight.map((place) => axis.time(Math.max(axis.begin, Math.min(place, axis.end))));
    this.interval.show(from, to);
    byId("interval-title").focus();
  }

  /** Choose which panel to show in a narrow window or a presentation. @param {string} name */
  showPanel(name) {
    selectTab(name);
    this.#changed();
  }

  #changed() {
    this.#frame ||= requestAnimationFrame(() => {
      this.#frame = 0;
      if (!this.#closed.signal.aborted) this.#draw();
    });
  }

  #draw() {
    const { moment, playing } = this.player;
    const now = performance.now();
    const updatesText = !playing || now - this.#drawnAt >= TEXT_UPDATE_MS;
    if (updatesText) {
      this.#drawnAt = now;
      this.#drawPanels(moment); // update this first, because it can resize the diagrams
    }
    this.timeline.draw(moment, this.interval.part, this.bookmarks.visible);
    this.diagram.move(moment);
    if (updatesText) this.overview.draw(moment, this.timeline.sight, this.bookmarks.visible);
  }

  /** Update everything except the animations. @param {import("../run/player.js").Moment} moment */
  #drawPanels(moment) {
    const { player, run, clock } = this;
    const { seq, time, place, axis } = moment;
    const absolute = clock || !run.live;
    const relative = moment.live ? "now" : `−${(run.end - time).toFixed(1)} s`;
    setText(byId("clock"), absolute ? `${time.toFixed(6)} s` : relative);
    setAttributes(byId("now"), { "aria-pressed": String(moment.live) });
    for (const panel of this.panels) panel.draw(moment);
    const scrub = byId("scrub");
    setAttributes(scrub, {
      min: axis.begin,
      max: axis.end,
      step: "any",
      "aria-valuetext": `${duration(time)}${seq ? `: ${eventText(run, seq)}` : ""}`,
    });
    scrub.value = place;
    const isRunning = player.playing && !(clock && moment.live && !clock.speed);
    setAttributes(byId("play"), { "aria-pressed": String(isRunning) });
    setAttributes(byId("sign"), { d: isRunning ? "M3 2h4v12H3zM9 2h4v12H9z" : "M4 2v12l10-6z" });
    setAttributes(byId("player"), { "data-event": seq });
    this.#announceState(moment);
    if (run.live) setUrlValues({ at: player.playing ? "" : time.toFixed(6) });
    else if (!player.playing && run.ending) setUrlValues({ event: String(seq), server: moment.chosen ?? "" });
    for (const panel of [this.logs, this.events]) panel.scroll();
    this.drawn();
  }

  /**
   * Announce the headline or the current event to screen readers, at most once every two seconds.
   * @param {import("../run/player.js").Moment} moment
   */
  #announceState({ seq, run }) {
    const now = performance.now();
    if (now - this.#announcedAt < ANNOUNCE_MS) return;
    this.#announcedAt = now;
    if (this.player.playing || !seq) this.#announce(this.headline.text);
    else this.#announce(eventText(run, seq));
  }

  /** @param {string} text */
  #announce(text) {
    setText(byId("news"), text);
  }
}

/**
 * Return the event to start at: the one in the URL, or else the first interesting one. Returns 0 until that event has
 * loaded.
 * @param {Run} run
 */
export function firstEvent({ markers, count, ending }) {
  const failed = markers.violation ?? markers.failure;
  const seq = Number(urlValue("event")) || failed?.seq || markers.by.election[0] || count;
  return ending || seq < count ? seq : 0;
}

/** Return a scenario's maximum election timeout, in seconds. @param {string} scenario */
function maxElectionTimeout(scenario) {
  const [, number, unit] = /election:\s*\[[^,\]]*,\s*([\d.]+)(ms|s)\s*\]/.exec(scenario) ?? [];
  return number ? Number(number) * (unit === "ms" ? 0.001 : 1) : ELECTION_S;
}

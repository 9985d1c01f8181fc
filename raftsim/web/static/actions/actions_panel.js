/**
 * The panel for acting on a running cluster: its leader, the selected server, its links, and client requests. It also
 * shows the actions so far as a scenario.
 */

import { statusText } from "../drawing/server_status.js";
import { byId, focusInside, h, setAttributes, setText } from "../page/dom.js";
import { doStep, fetchActions } from "../page/server_requests.js";
import { urlValue } from "../page/url_state.js";
import { liveVerdict } from "../run/live_verdict.js";
import { lastOutage } from "../run/outage.js";
import { BusyButtons } from "./busy_buttons.js";
import { KILL_LEADER, LEADER_ACTIONS, splitVote, startElection } from "./cluster_actions.js";
import { cancelLast, doAfterDelay } from "./delayed_actions.js";
import { drawFaults } from "./fault_list.js";
import { MessageControls } from "./message_controls.js";
import { NEXT, runNextStep, suggestion } from "./next_step.js";
import { PartitionControls } from "./partition_controls.js";
import { ReadOnlyNotice } from "./read_only_notice.js";
import { faultActions, serverActions, timeOut } from "./server_actions.js";

/** @typedef {import("../page/server_requests.js").Step} Step */
/** @typedef {import("../run/player.js").Moment} Moment */

export class ActionsPanel {
  /** The steps that the backend supports. @type {Set<string>} */
  #steps = new Set();
  /** @type {import("./server_actions.js").ServerAction[]} */
  #actions = [];
  /** @type {MessageControls | undefined} */
  #messageControls;
  /** @type {PartitionControls | undefined} */
  #partitionControls;
  /** @type {import("../page/server_requests.js").Holds} */
  #holds = {};
  /** All steps so far, as a scenario. */
  #script = "";
  #busy = new BusyButtons(byId("actions"));
  #drawn = "";
  #drawnSuggestions = "";
  #faults = 0;
  /** Set if the backend doesn't allow any actions. @type {ReadOnlyNotice | undefined} */
  #readOnly;
  #chosen = "";
  /** The server whose first action button should receive focus once it's drawn. */
  #focusServer = "";

  /**
   * @param {() => Moment | undefined} moment returns the moment being displayed
   * @param {() => void} now jumps to the present, where an action's effect is visible
   * @param {(name: string) => void} choose selects or deselects a server
   */
  constructor(moment, now, choose) {
    this.moment = moment;
    this.now = now;
    this.choose = choose;
    void this.#start();
  }

  async #start() {
    const { steps = [], script = "", holds = {} } = await fetchActions();
    this.#steps = new Set(steps);
    if (!steps.length) {
      this.#readOnly = new ReadOnlyNotice();
      return this.draw();
    }
    for (const [id, act] of Object.entries({
      split: () => this.#onCluster("Split the vote", splitVote),
      repair: () => this.#runStep("Heal and restart all", { repair: "all" }),
      unchoose: () => this.choose(this.#chosen),
      "heal-links": () => this.#runStep("Heal all links", { heal: "all" }),
      join: () => this.#runStep("Add a server", { join: 1 }),
      align: () => this.#runStep("Time out all servers", timeOut("all")),
      spread: () => this.#onCluster("Start an election", startElection),
      cut: () => this.#changeLink("Cut", { cut: true }),
      change: () => {
        const [property, value] = byId("flaw").value.split(" ");
        this.#changeLink("Change", { [property]: value });
      },
      read: () => byId("variable").reportValidity() && this.#request({ get: this.#path }),
      copy: () => navigator.clipboard.writeText(this.#script).then(() => setText(byId("done"), "Copied.")),
    })) {
      byId(id).addEventListener("click", act);
    }
    byId("request").addEventListener("submit", (/** @type {Event} */ event) => {
      event.preventDefault();
      this.#write();
    });
    for (const event of ["contextmenu", "keyup"]) byId("ring").addEventListener(event, this.#openActions);
    this.#messageControls = new MessageControls(this.#runStep, this.moment, this.#steps.has("catch"));
    this.#partitionControls = new PartitionControls(this.#runStep, this.moment);
    this.#showScript(script, holds);
  }

  /** Redraw the panel. This also runs before every action, because a newly selected server may not be drawn yet. */
  draw() {
    const moment = this.moment();
    if (moment) this.#readOnly?.draw(moment.run);
    if (!this.#steps.size || !moment) return;
    const { run, chosen, live, returns } = moment;
    setAttributes(byId("player"), { "data-acts": run.served });
    if (!run.live) return;
    void this.#reloadHolds(run.markers.by.fault.at(-1) ?? 0);
    setText(byId("result"), lastOutage(run, moment.real));
    setAttributes(byId("past"), { hidden: live || returns });
    setAttributes(byId("replay"), { href: this.#replayUrl(run.header.seed) });
    if (chosen && chosen !== this.#chosen) {
      const actions = faultActions(chosen).filter(({ step }) => this.#isOffered(step));
      byId("troubles").replaceChildren(...actions.map((action) => this.#button(action)));
    }
    setAttributes(byId("broken"), { hidden: !chosen });
    this.#chosen = chosen ?? "";
    this.#actions = (chosen ? serverActions(chosen, run) : LEADER_ACTIONS).filter(({ step }) => this.#isOffered(step));
    const server = chosen && run.present.servers.get(chosen);
    const key = `${chosen} ${server && statusText(server)} ${this.#actions.map(({ label }) => label)} ${run.names.ids.size}`;
    if (key !== this.#drawn) this.#drawActions(chosen, run, server ? statusText(server) : "");
    this.#drawn = key;
    this.#drawNextStep(suggestion(liveVerdict(), moment.real));
    drawFaults(liveVerdict()?.faults ?? []);
    this.#messageControls?.draw(moment, this.#holds);
    this.#partitionControls?.draw(moment);
    this.#focusActions();
  }

  /**
   * Reload the script and the held messages after a new fault, which may have come from another tab.
   * @param {number} last the event number of the latest fault
   */
  async #reloadHolds(last) {
    if (last === this.#faults) return;
    this.#faults = last;
    const { script, holds } = await fetchActions();
    if (script !== undefined) this.#showScript(script, holds);
  }

  /**
   * @param {string | null} chosen @param {import("../run/run.js").Run} run
   * @param {string} state the selected server's status
   */
  #drawActions(chosen, run, state) {
    setText(byId("whom"), state && `${chosen}, ${state}`);
    setAttributes(byId("whom"), { title: byId("whom").textContent });
    setAttributes(byId("of-server"), { hidden: !state });
    setAttributes(byId("select-hint"), { hidden: !!state });
    const focusedIndex = [...byId("verbs").children].indexOf(document.activeElement);
    byId("verbs").replaceChildren(...this.#actions.map((action) => this.#button(action)));
    byId("verbs").children[focusedIndex]?.focus();
    const others = [...run.names.ids.keys()].filter((name) => name !== chosen);
    const peer = byId("peer").value;
    byId("peer").replaceChildren(...others.map((name) => h("option", { selected: name === peer }, name)));
    setAttributes(byId("links"), { hidden: !chosen });
  }

  /**
   * Show the advice, add buttons for the suggested actions that don't have one, and highlight the first.
   * @param {import("./next_step.js").Suggestion} next
   */
  #drawNextStep({ advice, command = "", actions }) {
    const suggested = actions.filter(({ step }) => this.#isOffered(step));
    const steps = this.#actions.map(({ step }) => JSON.stringify(step));
    // A selected server has its own Kill button.
    const added = suggested.filter((action) => action !== KILL_LEADER && !steps.includes(JSON.stringify(action.step)));
    const drawn = String(added.map(({ label }) => label));
    if (drawn !== this.#drawnSuggestions) {
      const hadFocus = byId("suggested").contains(document.activeElement);
      byId("suggested").replaceChildren(...added.map((action) => this.#button(action, true)));
      if (hadFocus) byId("advice").focus();
    }
    this.#drawnSuggestions = drawn;
    setText(byId("advice"), advice);
    setText(byId("advice-command"), command);
    // Until an action has finished, the verdict may still suggest it or only see half of its effect.
    setAttributes(byId("suggested"), { "aria-disabled": this.#busy.count > 0 && "true" });
    const first = suggested[0] && JSON.stringify(suggested[0].step);
    for (const button of byId("actions").querySelectorAll("[data-step]"))
      button.classList.toggle("next", button.dataset.step === first);
  }

  /** Run a keyboard command, and return whether this panel handled it. @param {string} command */
  handle(command) {
    if (command === "undo") return cancelLast();
    if (!command.startsWith("do ")) return false;
    this.draw();
    const key = command.slice(3);
    const action = this.#actions.find((candidate) => candidate.key === key);
    if (!this.#steps.size) return true;
    if (key === "h") byId("heal-links").click();
    else if (key === "H") byId("repair").click();
    else if (key === "a") byId("split").click();
    else if (key === "A") byId("spread").click();
    else if (key === "r") focusInside(byId("value"));
    else if (key === "m") focusInside(this.#messageControls?.firstControl);
    else if (key === "g") focusInside(this.#partitionControls?.firstControl);
    else if (action) byId("verbs").children[this.#actions.indexOf(action)].click();
    else setText(byId("done"), "Select a server first by pressing its number.");
    return true;
  }

  /**
   * @param {import("./server_actions.js").ServerAction} action
   * @param {boolean} [namesServer] whether the label says which server it applies to
   */
  #button({ label, step, key, irreversible }, namesServer = false) {
    const runNow = () => this.#runStep(label, step);
    const delay = () => {
      const name = namesServer ? label : `${this.#chosen}: ${label}`;
      return this.#busy.duringDelayed(JSON.stringify(step), () => doAfterDelay(name, runNow));
    };
    const click = () => (irreversible && this.moment()?.real ? delay() : runNow());
    const title = key && `${label} (${key})`;
    const attributes = { type: "button", "data-step": JSON.stringify(step), "aria-keyshortcuts": key, title, click };
    return h("button", { ...attributes, "aria-disabled": this.#busy.isDelayed(JSON.stringify(step)) && "true" }, label);
  }

  /** Move the focus to a server's actions on Enter or right-click. @param {Event} event */
  #openActions = (event) => {
    const server = event.target instanceof Element && event.target.closest(".server");
    if (!server || (event instanceof KeyboardEvent && event.key !== "Enter")) return;
    event.preventDefault();
    if (event.type === "contextmenu" && !server.classList.contains("chosen")) {
      server.dispatchEvent(new MouseEvent("click", { bubbles: true }));
    }
    this.#focusServer = server.getAttribute("data-name") ?? "";
    if (this.#focusServer === this.#chosen) this.#focusActions(); // otherwise, its actions aren't drawn yet
  };

  #focusActions() {
    if (this.#focusServer && this.#focusServer === this.#chosen) focusInside(byId("verbs").firstElementChild);
    this.#focusServer = "";
  }

  /** @param {string} label @param {Record<string, unknown>} change */
  #changeLink(label, change) {
    this.draw();
    const [from, to] = [this.#chosen, byId("peer").value];
    const both = byId("both").checked; // listing both servers on each side covers both directions
    const endpoints = both ? { from: [from, to], to: [from, to] } : { from, to };
    void this.#runStep(`${label} ${from} ${both ? "↔" : "→"} ${to}`, { link: { ...endpoints, ...change } });
  }

  get #path() {
    return `/v1/var/${byId("variable").value}`;
  }

  /** Write the value. If it's a number, increment it afterward so that consecutive writes are distinguishable. */
  async #write() {
    const field = byId("value");
    const value = field.value;
    const { error } = await this.#request({ put: this.#path, send: { Items: { value } } });
    if (!error && /^\d{1,9}$/.test(value) && field.value === value) field.value = String(Number(value) + 1);
  }

  /**
   * Send a request to the selected server, or to the leader if none is selected.
   * @param {Record<string, unknown>} request
   */
  #request(request) {
    this.draw();
    return this.#runStep("Request", { operator: { ...(this.#chosen ? { node: this.#chosen } : {}), ...request } });
  }

  /**
   * Run an action's steps in order, stopping at the first one that's rejected.
   * @param {string} label
   * @param {(run: import("../run/run.js").Run) => import("./cluster_actions.js").ClusterAction} plan
   */
  async #onCluster(label, plan) {
    const moment = this.moment();
    if (!moment) return;
    const { steps, message } = plan(moment.run);
    const { error, no_effect: hadNoEffect } = steps.length ? await this.#runStep(label, { steps }) : {};
    if (message && !error && !hadNoEffect) setText(byId("done"), `${message}.`);
  }

  /** @param {Step} step */
  #isOffered = (step) => NEXT in step || this.#steps.has(Object.keys(step)[0]);

  /** @param {string} label @param {Step} step */
  #runStep = (label, step) => {
    this.now();
    return this.showResult(label, NEXT in step ? runNextStep(label) : doStep(step));
  };

  /**
   * Show that an action is in progress, then show its result.
   * @param {string} label @param {Promise<import("../page/server_requests.js").Answer>} response
   */
  async showResult(label, response) {
    setText(byId("done"), `${label}…`);
    const result = await this.#busy.during(response);
    const { told: description, error, script, holds } = result;
    setAttributes(byId("done"), { class: error ? "refused" : null });
    setText(byId("done"), this.#asSentence(error ?? description ?? ""));
    if (script !== undefined) this.#showScript(script, holds);
    this.draw();
    return result;
  }

  /** Capitalize a reply, unless it starts with a server's name, and end it with a period. @param {string} reply */
  #asSentence(reply) {
    const startsWithName = this.moment()?.run.names.ids.has(reply.split(/[\s:,']/)[0]);
    const text = startsWithName ? reply : reply.charAt(0).toUpperCase() + reply.slice(1);
    return /[.?!]$/.test(text) ? text : `${text}.`;
  }

  /** Return a URL that replays the script in virtual time. @param {string} seed */
  #replayUrl(seed) {
    return `?by-hand=${seed}#${new URLSearchParams({ token: urlValue("token"), script: this.#script })}`;
  }

  /** @param {string} script @param {import("../page/server_requests.js").Holds} [holds] */
  #showScript(script, holds = {}) {
    this.#holds = holds;
    this.#script = script;
    setAttributes(byId("saying"), { hidden: !script });
    setText(byId("script"), script);
    URL.revokeObjectURL(byId("save").href);
    setAttributes(byId("save"), { href: URL.createObjectURL(new Blob([script], { type: "text/yaml" })) });
    byId("script").scrollTop = byId("script").scrollHeight;
  }
}

/**
 * Controls for intercepting a single in-flight message or holding all messages of one kind.
 *
 * Single messages can only be intercepted in a simulated cluster. The delay is chosen in a form rather than by dragging
 * the message along the timeline, because the later events don't exist yet.
 */

import { serverPoints } from "../drawing/geometry.js";
import { messagePoint, pointBetween } from "../drawing/moving_messages.js";
import { Overlay, pointAt } from "../drawing/overlay.js";
import { byId, focusInside, h, setAttributes, setText, svg } from "../page/dom.js";
import { messageText } from "../trace/sentences.js";
import { catchable, holdText, KINDS, shortFields } from "./catchable_messages.js";

/** @typedef {import("../cluster/cluster_state.js").InFlight} InFlight */
/** @typedef {import("../drawing/geometry.js").Point} Point */
/** @typedef {import("../page/server_requests.js").Holds} Holds */
/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {(label: string, step: import("../page/server_requests.js").Step) => Promise<import("../page/server_requests.js").Answer>} Act */

const CLICK_RADIUS = 20; // click radius in diagram units, generous because touch input is imprecise
const CLICK_RADIUS_OVER_SERVER = 11; // click radius when a server is behind the message
const SIMULATED_HINT = "To intercept a message, pause (space), then step forward (→) until one is in flight.";
const LIVE_HINT = "Live servers are too fast for you to intercept a single message. Hold messages by type instead:";

export class MessageControls {
  #overlay = new Overlay("held");
  /** @type {InFlight[]} */
  #catchable = [];
  /** @type {Holds} */
  #holds = {};
  /**
   * The send events of the messages intercepted in each run. A released message can't be intercepted again, although
   * the trace shows it in flight until it's delivered or dropped.
   * @type {WeakMap<Moment["run"], number[]>}
   */
  #intercepted = new WeakMap();
  #drawn = "";

  /**
   * @param {Act} act @param {() => Moment | undefined} moment
   * @param {boolean} single whether single messages can be intercepted
   */
  constructor(act, moment, single) {
    this.act = act;
    this.moment = moment;
    this.single = single;
    setText(byId("catching"), single ? SIMULATED_HINT : LIVE_HINT);
    byId("kind").replaceChildren(...KINDS.map(([kind, text]) => h("option", { value: kind }, text)));
    byId("letters").addEventListener("click", (/** @type {any} */ { target }) => {
      if (target.dataset.fate) void this.#catch(target.dataset.fate, target.textContent);
    });
    byId("letter").addEventListener("change", () => this.#drawMarks());
    byId("hold").addEventListener("click", () => this.#hold());
    byId("held").addEventListener("click", (/** @type {any} */ { target }) => {
      const { verb, name } = target.dataset;
      if (verb) void this.act(`${target.textContent} ${name}`, { [verb]: name });
    });
    if (single) byId("ring").addEventListener("click", this.#chooseNearest, { capture: true });
  }

  /** The element to focus when a keyboard shortcut opens these controls. */
  get firstControl() {
    return byId(this.single && this.#catchable.length ? "letter" : "kind");
  }

  /** @param {Moment} moment @param {Holds} holds */
  draw(moment, holds) {
    const { run, state, live, seen_s } = moment;
    this.#holds = holds;
    const candidates = this.single && live && !seen_s ? catchable(state.flying.values(), holds) : [];
    this.#catchable = candidates.filter(({ seq }) => !this.#intercepted.get(run)?.includes(seq));
    const names = [...state.servers.keys()];
    const key = JSON.stringify([this.#catchable.map(({ seq }) => seq), Object.keys(holds), names]);
    if (key !== this.#drawn) this.#fill(run.names, names);
    this.#drawn = key;
    this.#drawMarks();
  }

  /** @param {import("../trace/names.js").Names} names @param {string[]} servers */
  #fill(names, servers) {
    const chosen = byId("letter").value;
    const option = (/** @type {InFlight} */ { message, seq }) =>
      h(
        "option",
        { value: seq },
        `${names.of(message.src)} → ${names.of(message.dst)}: ${messageText(message, names)}`,
      );
    byId("letter").replaceChildren(...this.#catchable.map(option));
    if (this.#catchable.some(({ seq }) => String(seq) === chosen)) byId("letter").value = chosen;
    setAttributes(byId("letters"), { hidden: !this.#catchable.length });
    setAttributes(byId("catching"), { hidden: this.#catchable.length > 0 });
    for (const endpoint of ["from", "to"]) {
      const previous = byId(endpoint).value;
      byId(endpoint).replaceChildren(
        h("option", { value: "" }, "any"),
        ...servers.map((name) => h("option", {}, name)),
      );
      byId(endpoint).value = previous;
    }
    byId("held").replaceChildren(...Object.entries(this.#holds).map(([name, hold]) => holdItem(name, hold)));
  }

  /** Highlight the selected message and the held messages in the diagram. */
  #drawMarks() {
    const moment = this.moment();
    if (!moment) return;
    const points = serverPoints(moment);
    const inFlight = this.#catchable.find(({ seq }) => String(seq) === byId("letter").value);
    const at = inFlight && byId("mail").open && messagePoint(moment, inFlight, points);
    const ring = at ? [svg("circle", { class: "chosen", cx: at.x, cy: at.y, r: 14 })] : [];
    this.#overlay.draw([...ring, ...holdMarkers(this.#holds, points)]);
  }

  /** Select the message closest to a click. @param {MouseEvent} event */
  #chooseNearest = (event) => {
    const moment = this.moment();
    if (!moment || !(event.target instanceof Element)) return;
    const radius = event.target.closest(".server") ? CLICK_RADIUS_OVER_SERVER : CLICK_RADIUS;
    const point = pointAt(event);
    const points = serverPoints(moment);
    const distance = (/** @type {InFlight} */ inFlight) => {
      const at = messagePoint(moment, inFlight, points);
      return at ? Math.hypot(at.x - point.x, at.y - point.y) : Infinity;
    };
    const [nearest] = this.#catchable
      .filter((inFlight) => distance(inFlight) < radius)
      .sort((a, b) => distance(a) - distance(b));
    if (!nearest) return;
    event.stopPropagation(); // otherwise, the click would select the server behind the message
    byId("letter").value = nearest.seq;
    focusInside(byId("letter"));
    this.#drawMarks();
  };

  /** @param {string} fate @param {string} label */
  async #catch(fate, label) {
    const run = this.moment()?.run;
    const inFlight = this.#catchable.find(({ seq }) => String(seq) === byId("letter").value);
    if (!run || !inFlight) return;
    const step = { catch: shortFields(inFlight.message), fate, by_ms: Number(byId("late").value) };
    const { error } = await this.act(label, step);
    if (error) return;
    const stillInFlight = (this.#intercepted.get(run) ?? []).filter((seq) => run.present.flying.has(seq));
    this.#intercepted.set(run, [...stillInFlight, inFlight.seq]);
  }

  #hold() {
    const fields = { kind: byId("kind").value, from: byId("from").value, to: byId("to").value };
    const filter = Object.fromEntries(Object.entries(fields).filter(([, value]) => value));
    void this.act("Hold", { hold: filter });
  }
}

/**
 * Yield a marker between the two servers of each hold.
 * @param {Holds} holds @param {Map<string, Point>} points
 */
function* holdMarkers(holds, points) {
  for (const [name, hold] of Object.entries(holds)) {
    const [from, to] = [points.get(hold.from), points.get(hold.to)];
    if (!from || !to) continue;
    const { x, y } = pointBetween(from, to, 0.5);
    yield svg("rect", { x: x - 24, y: y - 10, width: 48, height: 20, rx: 10 });
    yield svg("text", { x, y: y + 4 }, `❚❚ ${name}`);
  }
}

/** @param {string} name @param {any} hold */
function holdItem(name, hold) {
  const buttons = [
    ["deliver", "Deliver"],
    ["duplicate", "Duplicate"],
    ["drop", "Drop"],
  ];
  return h(
    "li",
    {},
    h("span", {}, `${name}: ${holdText(hold)}`),
    ...buttons.map(([verb, text]) =>
      h("button", { type: "button", "data-verb": verb, "data-name": name, "aria-label": `${text} ${name}` }, text),
    ),
  );
}

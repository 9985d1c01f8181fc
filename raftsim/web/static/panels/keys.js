/** Keyboard shortcuts. The same tables drive the key handler and the help dialog. */

import { sign } from "../drawing/status_icons.js";
import { h } from "../page/dom.js";
import { TERMS } from "../run/glossary.js";

/** Each key's command and description. @type {Record<string, readonly [string, string]>} */
export const KEYS = {
  " ": ["play", "play or pause"],
  ArrowRight: ["on", "step forward one event"],
  ArrowLeft: ["back", "step back one event"],
  "Shift+ArrowRight": ["skip", "skip forward 100 ms"],
  "Shift+ArrowLeft": ["rewind", "skip back 100 ms"],
  ".": ["later", "next important event"],
  ",": ["earlier", "previous important event"],
  e: ["election", "next leader (shift: previous)"],
  t: ["term", "next term"],
  c: ["commit", "next commit"],
  f: ["fault", "next fault"],
  v: ["violation", "jump to the invariant violation"],
  "/": ["search", "search by text, or with filters such as node:n3, kind:vote, and term:7"],
  n: ["hit", "next search result (shift: previous)"],
  k: ["mark", "add or remove a bookmark, with an optional label"],
  j: ["marked", "next bookmark (shift: previous)"],
  w: ["why", "jump to this event's cause; press again to keep going back"],
  "[": ["slower", "slower"],
  "]": ["faster", "faster"],
  s: ["measure", "show statistics for the visible time range; shift-drag over the messages to select a range"],
  d: ["compare", "compare with a second run at the same point in time"],
  "+": ["closer", "zoom in on the messages"],
  "-": ["farther", "zoom out"],
  Home: ["start", "jump to the start"],
  End: ["end", "jump to the end"],
  l: ["now", "return to the present in a live cluster"],
  P: [
    "present",
    "presentation mode: page down or ↓ advances, page up or ↑ goes back, . or b blanks the screen, s saves the diagram for slides, and escape exits",
  ],
  T: ["tables", "show or hide the server table"],
  "?": ["help", "show this help"],
};
/** Keys for presentation mode. @type {Record<string, string>} */
const PRESENTER_KEYS = {
  PageDown: "advance",
  ArrowDown: "advance",
  PageUp: "return",
  ArrowUp: "return",
  ".": "blank",
  s: "save",
};
/**
 * Presentation keys for a recorded run. With a running cluster, the extra keys pause and step as usual.
 * @type {Record<string, string>}
 */
const RECORDED_PRESENTER_KEYS = {
  ...PRESENTER_KEYS,
  " ": "advance",
  ArrowRight: "advance",
  ArrowLeft: "return",
  b: "blank",
  B: "blank",
};
/** In a lesson, these keys also work outside presentation mode, because some presentation remotes send Escape. */
const PAGE_KEYS = ["PageDown", "PageUp"];
/** Keys for actions on a live cluster. @type {Record<string, readonly [string, string]>} */
const ACTION_KEYS = {
  x: ["do x", "kill or restart the selected server, or kill the leader if none is selected"],
  p: ["do p", "pause or resume the selected server"],
  i: ["do i", "isolate the selected server or heal its links, or isolate the leader if none is selected"],
  h: ["do h", "heal all links"],
  H: ["do H", "clear every fault, release held messages, and restart the members that are down"],
  a: ["do a", "split the vote: isolate the leader and make the other servers request votes simultaneously"],
  A: ["do A", "start an election only on the server with the most up-to-date log"],
  r: ["do r", "write or read as a client"],
  m: ["do m", "hold messages, or drop, delay, or duplicate a single message"],
  g: ["do g", "partition the network"],
  u: ["undo", "undo your last action (simulated clusters), or cancel a pending one"],
  b: ["resume", "rewind the cluster to this point (simulated clusters)"],
  o: ["otherwise", "rewind, then continue with different random numbers"],
};
/** @type {Record<string, string>} */
const LABELS = {
  " ": "space",
  ArrowRight: "→",
  ArrowLeft: "←",
  "Shift+ArrowRight": "shift →",
  "Shift+ArrowLeft": "shift ←",
  P: "shift p",
  T: "shift t",
  A: "shift a",
  H: "shift h",
};

// Shortcuts are disabled inside these elements.
const TEXT_INPUTS = "select, textarea, dialog[open], #request input, #find, #word, #interval input";

/**
 * Listen for keyboard shortcuts and run their commands, except while the user is typing.
 * @param {(command: string, back: boolean) => void} act
 * @param {(number: number) => void} choose selects a server by its number, counting from 1
 */
export function listen(act, choose) {
  releaseFocusAfterClicks();
  addEventListener("keydown", (event) => {
    const { key, target, ctrlKey, metaKey, altKey } = event;
    if (ctrlKey || metaKey || altKey || !(target instanceof Element) || target.closest(TEXT_INPUTS)) return;
    // Let the space bar activate the focused control.
    if (key === " " && target.closest("button, summary, input:not([type=range])")) return;
    const { presents, live, tour } = document.body.dataset;
    const isPresenter = presents !== undefined || (tour && PAGE_KEYS.includes(key));
    const presenterCommand = isPresenter && (live === undefined ? RECORDED_PRESENTER_KEYS : PRESENTER_KEYS)[key];
    if (presenterCommand) {
      event.preventDefault();
      return act(presenterCommand, false);
    }
    if (/^[1-9]$/.test(key)) return choose(Number(key));
    const shifted = event.shiftKey && KEYS[`Shift+${key}`];
    const binding = shifted || (KEYS[key] ?? KEYS[key.toLowerCase()] ?? ACTION_KEYS[key]);
    if (!binding) return;
    event.preventDefault();
    act(binding[0], event.shiftKey && !(key in KEYS));
  });
}

/** Take the focus away from a control after a mouse click. Otherwise, the space bar would activate it again. */
function releaseFocusAfterClicks() {
  let usesPointer = false;
  const release = (/** @type {string} */ controls) => () => {
    const focused = document.activeElement;
    if (usesPointer && focused instanceof HTMLElement && focused.matches(controls)) focused.blur();
  };
  // These run before the control's own handler, which may move the focus on purpose.
  const options = { capture: true };
  addEventListener("pointerdown", () => (usesPointer = true), options);
  addEventListener("keydown", () => (usesPointer = false), options);
  addEventListener("click", release("button, summary"), options);
  addEventListener("change", release("select, [type=checkbox]"), options);
}

/** Return the contents of the help dialog. */
export function help() {
  const rows = (/** @type {typeof KEYS} */ table) =>
    Object.entries(table).map(([key, [, description]]) => [LABELS[key] ?? key, description]);
  const shortcuts = [["1 … 9", "select a server"], ...rows(KEYS)];
  /** @param {readonly (readonly (string | Element)[])[]} pairs */
  const list = (pairs) =>
    h("dl", {}, ...pairs.flatMap(([sign, text]) => [h("dt", {}, h("kbd", {}, sign)), h("dd", {}, text)]));
  return [
    h("form", { method: "dialog" }, h("h2", { id: "keys-title" }, "Shortcuts and symbols"), h("button", {}, "Close")),
    h(
      "div",
      { class: "columns" },
      h("section", {}, h("h3", {}, "Glossary"), list(Object.entries(TERMS)), h("h3", {}, "Shortcuts"), list(shortcuts)),
      h(
        "section",
        {},
        h("h3", {}, "Servers"),
        list([
          ["purple", "down, cut, or lost"],
          ["○", "follower"],
          ["⬡", "pre-candidate"],
          ["◇", "candidate"],
          ["□", "leader"],
          ["arc", "time left on the election timer (exact in lessons, otherwise an upper bound)"],
          ["thin arc", "time left on the leader's lease, if leases are enabled"],
          ["bar", "the server's log; the dark part is committed"],
          [sign("disk"), "disk fault"],
          [sign("clock"), "the clock is ahead, or runs faster by this factor"],
          [sign("snapshot"), "how much of a snapshot has been received"],
          [sign("busy"), "slow to apply entries"],
          ["▨", "partition: these servers can only reach each other"],
          ["edge", "a zone, labeled with its name"],
        ]),
        h("h3", {}, "Link faults"),
        list([
          ["✕", "cut; an arrow means only in that direction"],
          ["– –", "slow, labeled with its delay"],
          ["· ·", "drops this percentage of messages"],
          ["thin", "limited to this bandwidth"],
          ["❚❚", "holds all messages"],
        ]),
        h("h3", {}, "Messages"),
        list([
          ["dot", "a heartbeat; at higher speeds, one pulse per second"],
          ["vote?", "a request for a vote"],
          ["entry", "a log entry for the receiver to save"],
          ["take over", "a request to start an election immediately"],
          ["request", "a client's request, forwarded to the leader"],
          ["hollow", "a reply, such as yes, no, or ok"],
          ["❚❚", "held manually"],
        ]),
        h("h3", {}, "Timeline"),
        list([
          ["▾", "a disk write becomes durable"],
          ["|", "the commit index advances"],
          ["bar", "a request, until its response; green if it succeeded"],
          ["●", "the request takes effect: a write is committed, or a read's result becomes current"],
        ]),
        h("h3", {}, "Overview bar"),
        list([
          ["▬", "leaders, candidates, and dead servers"],
          ["▟▙", "number of committed entries"],
          ["❘", "a fault or an action; a wide line is an invariant violation"],
          ["⚑", "bookmark"],
        ]),
        h("h3", {}, "Logs"),
        list([
          ["term 3 x=5", "an entry from term 3 that writes x = 5; click it to see its history"],
          ["peer list", "an entry that lists the cluster's members"],
          ["new leader", "the empty entry, or no-op, that starts a leader's term"],
          ["solid border", "this server knows that the entry is committed"],
          ["◣", "not yet on disk"],
          ["◂", "the leader knows that the logs match up to here"],
        ]),
        h("h3", {}, "Live cluster actions"),
        list(rows(ACTION_KEYS)),
      ),
    ),
  ];
}

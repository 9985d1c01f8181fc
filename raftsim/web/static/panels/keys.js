/** Keyboard shortcuts. The same tables drive the key handler and the help dialog. */

import { sign } from "../drawing/status_icons.js";
import { h } from "../page/dom.js";
import { LEGEND } from "../trace/messages.js";

/** Each key's command and description. @type {Record<string, readonly [string, string]>} */
export const KEYS = {
  " ": ["play", "play or pause"],
  ArrowRight: ["on", "one event on"],
  ArrowLeft: ["back", "one event back"],
  "Shift+ArrowRight": ["skip", "100 ms on"],
  "Shift+ArrowLeft": ["rewind", "100 ms back"],
  ".": ["later", "the next important event"],
  ",": ["earlier", "the last important event"],
  e: ["election", "the next leader; with shift, the one before"],
  t: ["term", "the next term"],
  c: ["commit", "the next commit"],
  f: ["fault", "the next fault"],
  v: ["violation", "the violation of an invariant"],
  "/": ["search", "search for words, node:n3, kind:vote or term:7"],
  n: ["hit", "the next search result; with shift, the previous one"],
  k: ["mark", "mark this moment, with an optional label, or remove its mark"],
  j: ["marked", "the next mark; with shift, the previous one"],
  w: ["why", "the cause of this event; again for the cause of that one"],
  "[": ["slower", "slower"],
  "]": ["faster", "faster"],
  s: ["measure", "statistics of the visible time; drag over the messages with shift to select a part"],
  d: ["compare", "compare with a second run at the same moment"],
  "+": ["closer", "zoom in on the messages"],
  "-": ["farther", "zoom out"],
  Home: ["start", "the beginning"],
  End: ["end", "the end"],
  l: ["now", "back to the present of a live cluster"],
  P: [
    "present",
    "presentation mode; page down and ↓ lead on, page up and ↑ back, . or b blackens the screen, s saves the diagram for slides, escape leaves it",
  ],
  T: ["tables", "show the servers as a table too"],
  "?": ["help", "this help"],
};
/** Keys for presentation mode. @type {Record<string, string>} */
const PRESENTER = {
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
const RECORDED = { ...PRESENTER, " ": "advance", ArrowRight: "advance", ArrowLeft: "return", b: "blank", B: "blank" };
/** In a lesson, these keys also work outside presentation mode, because some presentation remotes send Escape. */
const PAGES = ["PageDown", "PageUp"];
/** Keys for actions on a live cluster. @type {Record<string, readonly [string, string]>} */
const DEEDS = {
  x: ["do x", "kill the selected server, or start it; without a selection, kill the leader"],
  p: ["do p", "freeze it, or let it go on"],
  i: ["do i", "cut it off, or repair its links; without a selection, cut off the leader"],
  h: ["do h", "repair all links"],
  H: ["do H", "repair everything: start and thaw all servers, repair links, disks and clocks"],
  a: ["do a", "split the vote: cut off the leader, and have all others ask for votes at once"],
  A: ["do A", "start an election only on the server with the newest log"],
  r: ["do r", "write or read, as a client"],
  m: ["do m", "hold messages, or drop, delay or duplicate one"],
  g: ["do g", "partition the servers"],
  u: ["undo", "undo your last action (simulated), or cancel a waiting one"],
  b: ["resume", "return the cluster to this past moment (simulated)"],
  o: ["otherwise", "the same, with other random numbers afterwards"],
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
const TYPING = "select, textarea, dialog[open], #request input, #find, #word, #interval input";

/**
 * Listen for keyboard shortcuts and run their commands, except while the user is typing.
 * @param {(command: string, back: boolean) => void} act
 * @param {(number: number) => void} choose selects a server by its number, counting from 1
 */
export function listen(act, choose) {
  addEventListener("keydown", (event) => {
    const { key, target, ctrlKey, metaKey, altKey } = event;
    if (ctrlKey || metaKey || altKey || !(target instanceof Element) || target.closest(TYPING)) return;
    // Let the space bar activate the focused control.
    if (key === " " && target.closest("button, summary, input:not([type=range])")) return;
    const { presents, live, tour } = document.body.dataset;
    const isPresenter = presents !== undefined || (tour && PAGES.includes(key));
    const presented = isPresenter && (live === undefined ? RECORDED : PRESENTER)[key];
    if (presented) {
      event.preventDefault();
      return act(presented, false);
    }
    if (/^[1-9]$/.test(key)) return choose(Number(key));
    const shifted = event.shiftKey && KEYS[`Shift+${key}`];
    const deed = shifted || (KEYS[key] ?? KEYS[key.toLowerCase()] ?? DEEDS[key]);
    if (!deed) return;
    event.preventDefault();
    act(deed[0], event.shiftKey && !(key in KEYS));
  });
}

/** Return the contents of the help dialog. */
export function help() {
  const rows = (/** @type {typeof KEYS} */ table) =>
    Object.entries(table).map(([key, [, does]]) => [LABELS[key] ?? key, does]);
  const signs = [["1 … 9", "look at a server"], ...rows(KEYS)];
  /** @param {readonly (readonly (string | Element)[])[]} pairs */
  const list = (pairs) =>
    h("dl", {}, ...pairs.flatMap(([sign, text]) => [h("dt", {}, h("kbd", {}, sign)), h("dd", {}, text)]));
  return [
    h("form", { method: "dialog" }, h("h2", { id: "keys-title" }, "Keys and signs"), h("button", {}, "Close")),
    h(
      "div",
      { class: "columns" },
      h("section", {}, h("h3", {}, "Keys"), list(signs)),
      h(
        "section",
        {},
        h("h3", {}, "Servers"),
        list([
          ["purple", "dead, cut or lost"],
          ["○", "follower"],
          ["⬡", "pre-candidate"],
          ["◇", "candidate"],
          ["□", "leader"],
          ["arc", "the remaining election timeout: exact in a lesson, else the most that can remain"],
          ["thin arc", "the remaining lease of a leader, if there are leases"],
          ["bar", "its log; the dark part is committed"],
          [sign("disk"), "a disk fault"],
          [sign("clock"), "its clock is ahead, or runs faster by this factor"],
          [sign("snapshot"), "the received part of a snapshot"],
          [sign("busy"), "it is slow to apply entries"],
          ["▨", "a partition: these servers reach only each other"],
          ["edge", "a zone, with its name"],
        ]),
        h("h3", {}, "Link faults"),
        list([
          ["✕", "cut; with an arrow, one way only"],
          ["– –", "slow, with its delay"],
          ["· ·", "loses this share of the messages"],
          ["thin", "has this limited bandwidth"],
          ["❚❚", "holds all messages back"],
        ]),
        h("h3", {}, "Messages"),
        list([...LEGEND, ["❚❚", "held back by hand"]]),
        h("p", {}, "Hollow ones are answers: + yes, − no."),
        h("h3", {}, "Over time"),
        list([
          ["▾", "a write of the server is durable"],
          ["|", "its commit index grows"],
          ["bar", "a request, until it is answered: green if that was ok"],
          ["●", "the request takes effect: a write is committed, the response of a read is true from here on"],
        ]),
        h("h3", {}, "The strip above"),
        list([
          ["▬", "leaders, candidates and dead servers"],
          ["▟▙", "the number of committed entries"],
          ["❘", "a fault or an action; wide: an invariant was violated"],
          ["⚑", "you marked this moment"],
        ]),
        h("h3", {}, "Logs"),
        list([
          ["3", "an entry of term 3; with a solid edge this server knows it to be committed"],
          ["◣", "not on its disk yet"],
          ["◂", "the leader knows that the logs agree up to here"],
        ]),
        h("h3", {}, "Acting on a live cluster"),
        list(rows(DEEDS)),
      ),
    ),
  ];
}

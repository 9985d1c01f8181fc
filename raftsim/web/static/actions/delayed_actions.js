/**
 * Delays irreversible actions on live servers.
 *
 * Most actions can be reversed, so they run immediately. Removing a server or wiping its disk waits three seconds to
 * give the user a chance to cancel. A simulated cluster doesn't need the delay, because it can be rewound.
 */

import { byId, h, setText, svg } from "../page/dom.js";

const GRACE_S = 3;
/** The cancel function of each pending action, keyed by label. @type {Map<string, () => void>} */
const due = new Map();

/**
 * Run an action after three seconds unless the user cancels it.
 * @param {string} label @param {() => void} act
 */
export function doAfterDelay(label, act) {
  if (due.has(label)) return;
  let left = GRACE_S;
  const number = h("span", {}, left);
  const ring = svg("svg", { viewBox: "0 0 24 24" }, svg("circle", { cx: 12, cy: 12, r: 10, pathLength: 1 }));
  const end = () => {
    clearInterval(timer);
    due.delete(label);
    line.remove();
  };
  const undo = h("button", { type: "button", "aria-keyshortcuts": "u", title: "Undo (u)", click: end }, "Undo");
  const line = h("p", {}, h("span", { class: "left", "aria-hidden": "true" }, ring, number), `${label} `, undo);
  const timer = setInterval(() => {
    setText(number, String(--left));
    if (left) return;
    end();
    act();
  }, 1000);
  due.set(label, end);
  byId("due").append(line);
}

/** Cancel the most recent pending action, and return whether there was one. */
export function cancelLast() {
  const stop = [...due.values()].at(-1);
  stop?.();
  return !!stop;
}

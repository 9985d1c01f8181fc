/**
 * Delays irreversible actions on live servers.
 *
 * Most actions can be reversed, so they run immediately. Removing a server or wiping its disk waits three seconds to
 * give the user a chance to cancel. A simulated cluster doesn't need the delay, because it can be rewound.
 */

import { byId, h, setText, svg } from "../page/dom.js";

const GRACE_S = 3;
/** The cancel function of each pending action, keyed by label. @type {Map<string, () => void>} */
const pending = new Map();

/**
 * Run an action after three seconds unless the user cancels it. Resolves once it's done or canceled.
 * @param {string} label @param {() => Promise<unknown>} act
 */
export async function doAfterDelay(label, act) {
  if (await new Promise((resolve) => countDown(label, resolve))) await act();
}

/** @param {string} label @param {(hasElapsed: boolean) => void} end */
function countDown(label, end) {
  let secondsLeft = GRACE_S;
  const countdown = h("span", {}, secondsLeft);
  const ring = svg("svg", { viewBox: "0 0 24 24" }, svg("circle", { cx: 12, cy: 12, r: 10, pathLength: 1 }));
  const dismiss = () => {
    clearInterval(timer);
    pending.delete(label);
    line.remove();
    end(!secondsLeft);
  };
  const undo = h("button", { type: "button", "aria-keyshortcuts": "u", title: "Undo (u)", click: dismiss }, "Undo");
  const line = h("p", {}, h("span", { class: "left", "aria-hidden": "true" }, ring, countdown), `${label} `, undo);
  const timer = setInterval(() => {
    setText(countdown, String(--secondsLeft));
    if (!secondsLeft) dismiss();
  }, 1000);
  pending.set(label, dismiss);
  byId("due").append(line);
}

/** Cancel the most recent pending action, and return whether there was one. */
export function cancelLast() {
  const cancel = [...pending.values()].at(-1);
  cancel?.();
  return !!cancel;
}

/** Asks before a repair that may lose data, in the words of `raftsim cluster recover`. */

import { byId, h } from "../page/dom.js";

/** @typedef {import("../page/server_requests.js").Question} Question */

/** @param {Question} question @returns {Promise<boolean>} */
export async function confirm({ warning, consequences, prompt, logs }) {
  const content = [...(logs ? logComparison(logs) : []), ...consequences.map((text) => h("p", {}, text))];
  const yes = h("button", { value: "yes", class: "danger", click: ignoreRepeat }, "Continue");
  return (await ask(warning, content, [h("b", {}, prompt), cancelButton(), yes])) === "yes";
}

/**
 * Let the user pick one of several steps. Return its label, or "" if they cancel.
 * @param {string} title @param {string} reason @param {{label: string, text: string, confirm?: string}[]} choices
 */
export function choose(title, reason, choices) {
  const explain = (/** @type {(typeof choices)[number]} */ { label, text, confirm: condition }) =>
    h("p", {}, h("b", {}, `${label}: `), condition || text);
  const buttons = choices.map(({ label }) => h("button", { value: label, click: ignoreRepeat }, label));
  return ask(title, [h("p", {}, reason), ...choices.map(explain)], [cancelButton(), ...buttons]);
}

const cancelButton = () => h("button", { autofocus: true }, "Cancel");

/**
 * Show the dialog, and return the value of the button that closed it.
 * @param {string} title @param {Element[]} content @param {Element[]} controls @returns {Promise<string>}
 */
function ask(title, content, controls) {
  const dialog = byId("confirmation");
  dialog.replaceChildren(
    h("h2", { id: "confirmation-title" }, title),
    ...content,
    h("form", { method: "dialog", class: "row" }, ...controls),
  );
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue), { once: true }));
}

/** The dialog can open under the pointer in the middle of a double click. @param {MouseEvent} event */
function ignoreRepeat(event) {
  if (event.detail > 1) event.preventDefault();
}

/** @param {NonNullable<Question["logs"]>} logs */
function logComparison({ title, columns, rows, errors }) {
  const row = (/** @type {"th" | "td"} */ tag, /** @type {string[]} */ cells) =>
    h("tr", {}, ...cells.map((cell) => h(tag, {}, cell || "-")));
  const body = h("tbody", {}, ...rows.map((cells) => row("td", cells)));
  const table = h("table", {}, h("thead", {}, row("th", columns)), body);
  return [h("p", {}, `${title}.`), table, ...errors.map((text) => h("p", {}, text))];
}

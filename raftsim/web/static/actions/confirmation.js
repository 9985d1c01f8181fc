/** Asks before a repair that may lose data, in the words of `raftsim cluster recover`. */

import { byId, h } from "../page/dom.js";

/** @typedef {import("../page/server_requests.js").Question} Question */

/** @param {Question} question @returns {Promise<boolean>} */
export function confirm({ warning, consequences, prompt, logs }) {
  const dialog = byId("confirmation");
  dialog.replaceChildren(
    h("h2", { id: "confirmation-title" }, warning),
    ...(logs ? logComparison(logs) : []),
    ...consequences.map((text) => h("p", {}, text)),
    h(
      "form",
      { method: "dialog", class: "row" },
      h("b", {}, prompt),
      h("button", { autofocus: true }, "Cancel"),
      h("button", { value: "yes", class: "danger", click: ignoreRepeat }, "Continue"),
    ),
  );
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((resolve) =>
    dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true }),
  );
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

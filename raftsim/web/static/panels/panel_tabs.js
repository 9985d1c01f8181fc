/**
 * Chooses the panels to show next to the servers.
 *
 * A narrow window has space for one, which is `data-tab`. A wide window always shows the events, and each button opens
 * or closes another panel. Those are listed in `data-open`, and in the URL so that a link opens the same panels.
 */

import { byId, setAttributes } from "../page/dom.js";
import { setUrlValues, urlValue } from "../page/url_state.js";

const wide = matchMedia("(min-width: 1081px)"); // as in styles/places.css
wide.addEventListener("change", drawTabs);

const buttons = () => /** @type {HTMLElement[]} */ ([...document.querySelectorAll(".tabs button")]);

/** @returns {string[]} */
const openNames = () => (byId("player").dataset.open ?? "").split(" ").filter(Boolean);

/** Open these panels in a wide window, in addition to those that are open. @param {string[]} names */
export function openPanels(...names) {
  setOpen([...openNames(), ...names]);
}

/** Open the panels that the URL lists or refers to. Returns whether it lists them. */
export function openLinkedPanels() {
  const listed = urlValue("panels");
  if (listed) openPanels(...listed.split("."));
  else if (urlValue("width") || urlValue("span")) openPanels("timeline");
  return !!listed;
}

/** Choose the panel for a narrow window or a presentation. @param {string} name */
export function selectTab(name) {
  setAttributes(byId("player"), { "data-tab": name });
  drawTabs();
}

/** Handle a click on a panel's button. @param {string} name */
export function clickTab(name) {
  if (!wide.matches) return selectTab(name);
  const open = openNames();
  setOpen(open.includes(name) ? open.filter((other) => other !== name) : [...open, name]);
  setUrlValues({ panels: openNames().join(".") || "none" });
}

export function drawTabs() {
  const shown = wide.matches ? openNames() : [byId("player").dataset.tab];
  for (const button of buttons())
    setAttributes(button, { "aria-pressed": String(shown.includes(button.dataset.tab ?? "")) });
}

/** @param {string[]} names */
function setOpen(names) {
  const known = buttons().map(({ dataset }) => dataset.tab ?? "");
  setAttributes(byId("player"), { "data-open": known.filter((name) => names.includes(name)).join(" ") });
  drawTabs();
}

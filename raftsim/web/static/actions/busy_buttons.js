/**
 * Disables a button until its action has finished. This uses `aria-disabled`, because a `disabled` button loses the
 * keyboard focus.
 */

import { setAttributes } from "../page/dom.js";

export class BusyButtons {
  /** The number of actions in progress. */
  count = 0;
  /** The button whose click is being handled. @type {Element | null} */
  #clicked = null;

  /** @param {HTMLElement} panel */
  constructor(panel) {
    panel.addEventListener("click", this.#filterClick, { capture: true });
  }

  /** Disable the button that started an action until it's done. @template T @param {Promise<T>} action */
  async during(action) {
    const button = this.#clicked;
    this.#clicked = null;
    this.count += 1;
    if (button) setAttributes(button, { "aria-disabled": "true" });
    try {
      return await action;
    } finally {
      this.count -= 1;
      if (button) setAttributes(button, { "aria-disabled": null });
    }
  }

  /** @param {MouseEvent} event */
  #filterClick = (event) => {
    const button = event.target instanceof Element ? event.target.closest("button, summary") : null;
    if (!button) return;
    // The second half of a double click could land on a control that has just moved under the pointer.
    const isRepeat = event.detail > 1 && !button.closest("#request, #outcome");
    if (isRepeat || button.closest("[aria-disabled]")) {
      event.preventDefault();
      event.stopPropagation();
      return;
    }
    this.#clicked = button;
    setTimeout(() => (this.#clicked = null));
  };
}

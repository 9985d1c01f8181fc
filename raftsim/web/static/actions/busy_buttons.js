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
  /** The `data-step` of each action that's waiting for its delay, or running after it. @type {Set<string>} */
  #delayed = new Set();

  /** @param {HTMLElement} panel */
  constructor(panel) {
    this.panel = panel;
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

  /**
   * Disable every button for a step from the start of its delay until it's done. The panel may redraw them meanwhile.
   * @param {string} step @param {() => Promise<unknown>} action
   */
  async duringDelayed(step, action) {
    this.#delayed.add(step);
    this.#mark(step);
    try {
      await action();
    } finally {
      this.#delayed.delete(step);
      this.#mark(step);
    }
  }

  /** @param {string} step */
  isDelayed = (step) => this.#delayed.has(step);

  /** @param {string} step */
  #mark(step) {
    for (const button of this.panel.querySelectorAll("[data-step]"))
      if (button.getAttribute("data-step") === step)
        setAttributes(button, { "aria-disabled": this.isDelayed(step) && "true" });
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

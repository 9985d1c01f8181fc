/**
 * Presentation mode fills the screen with the headline, the diagram, the logs, and one caption. The presenter steps
 * forward and back with the keyboard or a remote.
 */

import { byId, setAttributes } from "../page/dom.js";

export class Presentation {
  /** @param {() => void} changed called when presentation mode starts or ends */
  constructor(changed) {
    this.changed = changed;
    byId("present").addEventListener("click", () => this.toggle());
    byId("unpresent").addEventListener("click", () => this.toggle());
    addEventListener("keydown", ({ key }) => key === "Escape" && this.show(false));
    document.addEventListener("fullscreenchange", () => document.fullscreenElement || this.show(false));
  }

  get isShown() {
    return document.body.hasAttribute("data-presents");
  }

  /** Blank or restore the screen. @param {boolean} [isBlank] */
  blank(isBlank = !document.body.hasAttribute("data-blank")) {
    setAttributes(document.body, { "data-blank": isBlank });
  }

  /** Enter or exit presentation mode. Browsers allow full screen only in response to a click or key press. */
  toggle() {
    this.show(!this.isShown);
    if (this.isShown) document.documentElement.requestFullscreen?.().catch(() => {});
  }

  /** @param {boolean} isShown */
  show(isShown) {
    if (isShown === this.isShown) return;
    setAttributes(document.body, { "data-presents": isShown });
    this.blank(false);
    if (!isShown && document.fullscreenElement) void document.exitFullscreen();
    this.changed();
  }
}

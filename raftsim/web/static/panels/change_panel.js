/** Shows the latest membership change in four steps: the request, the entry's copies, the commit, and the response. */

import { byId, classNames, h, setAttributes, setText } from "../page/dom.js";
import { printable } from "../trace/sentences.js";
import { changeProgress } from "./change_progress.js";

/** @typedef {import("../run/membership_changes.js").Change} Change */
/** @typedef {ReturnType<typeof changeProgress>} Progress */

const SIGNS = { saved: "✓", saving: "…", missing: "✕" };

export class ChangePanel {
  #drawn = "";
  /** @type {Change | undefined} */
  #change;
  /** The milestone at which the user closed the panel. Any other milestone opens it again. */
  #closedAt = 0;
  #milestone = 0;
  /** Whether the user has done anything yet. Until then, the panel shows history, which mustn't scroll the page. */
  #hasActed = false;

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal aborted when the view closes */
  constructor(player, signal) {
    this.player = player;
    for (const event of ["pointerdown", "keydown"]) addEventListener(event, () => (this.#hasActed = true), { signal });
    const onClick = (/** @type {Element} */ button, /** @type {() => void} */ act) =>
      button.addEventListener("click", act, { signal });
    onClick(byId("change-close"), () => {
      this.#closedAt = this.#milestone;
      player.changed();
    });
    onClick(byId("change-replay"), () => player.replay(this.#change?.entries[0]?.seq ?? 0));
    for (const button of byId("membership").querySelectorAll("h3 button"))
      onClick(button, () => player.go(Number(button.value)));
  }

  /** @param {import("../run/player.js").Moment} moment */
  draw(moment) {
    const { run, seq } = moment;
    this.#milestone = run.markers.adjacent("membership change", seq + 1, -1);
    this.#change = run.changes.changeAt(this.#milestone);
    const change = this.#milestone === this.#closedAt ? undefined : this.#change;
    const opens =
      byId("membership").hidden && this.#hasActed && (run.live || (seq === this.#milestone && !this.player.playing));
    setAttributes(byId("membership"), { hidden: !change });
    if (!change) return;
    // In a narrow window, the panel is below the first screen.
    if (opens) requestAnimationFrame(() => byId("membership").scrollIntoView({ block: "nearest" }));
    const progress = changeProgress(change, moment);
    const drawn = JSON.stringify([progress, run.first]);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    const { title, request, copies, noCopies, result, response } = progress;
    setText(byId("membership-title"), `Membership change: ${printable(title)}`);
    setAttributes(byId("change-replay"), { hidden: !(copies[0]?.seq > run.first) });
    const drawStep = (/** @type {string} */ id, /** @type {number} */ seq, /** @type {Element[]} */ children) => {
      setAttributes(byId(id).querySelector("button"), { value: seq, disabled: seq <= run.first });
      byId(id).lastElementChild.replaceChildren(...children);
    };
    drawStep("change-request", request.seq, requestParts(request));
    drawStep("change-copies", copies[0]?.seq ?? 0, copies.length ? copies.flatMap(copyParts) : [paragraph(noCopies)]);
    drawStep("change-result", result.seq, stageParts(result));
    drawStep("change-response", response.seq, stageParts(response));
  }
}

/** @param {string} text @param {string} [kind] */
const paragraph = (text, kind) => h("p", { class: kind }, printable(text));

/** @param {Progress["request"]} request */
function requestParts({ call, text }) {
  if (!call) return [paragraph(text)];
  return [h("code", {}, h("b", {}, call.method), ` ${call.path}`, h("wbr"), printable(call.argument)), paragraph(text)];
}

/** @param {Progress["copies"][number]} copies */
function copyParts({ question, servers, total }) {
  const cards = servers.map(({ name, status, counts, text, note }) =>
    h(
      "li",
      { class: classNames(status, !counts && "uncounted") },
      h("b", {}, h("span", { "aria-hidden": "true" }, `${SIGNS[status]} `), printable(name)),
      " ",
      h("span", {}, text),
      note && h("small", {}, ` ${note}`),
    ),
  );
  return [paragraph(question, "question"), h("ul", { class: "copies" }, ...cards), paragraph(total, "total")];
}

/** @param {import("./change_progress.js").Stage} stage */
const stageParts = ({ tone, headline, lines }) => [
  paragraph(headline, `status ${tone}`),
  ...lines.map((line) => paragraph(line)),
];

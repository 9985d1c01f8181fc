/** Shows the selected server's own configuration and commit index, which can disagree with the cluster's. */

import { addresses, stepsBetween } from "../cluster/membership.js";
import { byId, h, setAttributes } from "../page/dom.js";
import { printable, stepsText } from "../trace/sentences.js";

/** @typedef {Pick<import("../run/player.js").Moment, "run" | "state">} Moment */

/**
 * Return what a server reports for a stale read of the configuration, and how that differs from the committed one.
 * @param {string} name @param {Moment} moment
 */
function configurationOf(name, { run: { names }, state: { servers, members } }) {
  const server = servers.get(name);
  if (!server?.config?.servers) return null;
  if (server.commit && !server.log.last) return null; // another product, whose indexes are estimates
  const { config, configIndex: index, commit, leader, up, paused } = server;
  const missed = members && members.index > index ? stepsBetween(config, members.config) : [];
  const peers = [...addresses(config)].map(([id, address]) => ({
    name: names.of(id),
    address,
    isLeader: id === leader,
    isVoter: config.voters.includes(id),
    isOutdated: missed.some(([, changed]) => changed === id),
  }));
  let warning = "";
  if (!peers.length) warning = `${name} has no configuration yet.`;
  else if (missed.length)
    warning = `Out of date: ${name} is missing “${stepsText(missed, names)}” (entry ${members?.index}).`;
  else if (index > commit) warning = `${name} hasn't seen entry ${index} commit.`;
  return { name, index, commit, peers, warning, silence: up ? (paused ? "paused" : "") : "down" };
}

export class ServerConfiguration {
  #drawn = "";

  /** @param {import("../run/player.js").Moment} moment */
  draw(moment) {
    const view = moment.chosen ? configurationOf(moment.chosen, moment) : null;
    const drawn = JSON.stringify(view);
    if (drawn === this.#drawn) return;
    this.#drawn = drawn;
    setAttributes(byId("configuration"), { hidden: !view });
    if (!view) return;
    const { name, index, commit, peers, warning, silence } = view;
    const items = peers.map(({ name, address, isLeader, isVoter, isOutdated }) =>
      h(
        "li",
        { class: isOutdated && "outdated", title: address },
        h("b", {}, printable(name)),
        ` ${isVoter ? "voter" : "non-voter"}${isLeader ? ", leader" : ""}`,
      ),
    );
    byId("configuration").replaceChildren(
      h("h3", {}, `${printable(name)}'s view: configuration index ${index}, commit index ${commit}`),
      silence
        ? h("p", {}, `It's ${silence} and can't respond, so this is its last state.`)
        : h("code", {}, "GET /v1/operator/raft/configuration?stale"),
      h("ul", {}, ...items),
      h("p", { class: "warning" }, printable(warning)),
    );
  }
}

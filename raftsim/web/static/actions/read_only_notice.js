/** Explains why a live view has no actions, and how to get control of the cluster. */

import { byId, setAttributes, setText } from "../page/dom.js";
import { urlValue } from "../page/url_state.js";

const MAX_CONTROLLED_SERVERS = 9;

export class ReadOnlyNotice {
  #token = urlValue("token");

  /** @param {import("../run/run.js").Run} run */
  draw(run) {
    const isTooLarge = run.present.servers.size > MAX_CONTROLLED_SERVERS;
    setAttributes(byId("read-only"), { hidden: !run.served });
    setAttributes(byId("get-control"), { hidden: isTooLarge });
    const tokenProblem = this.#token ? "This link's token isn't valid for this cluster." : "This link has no token.";
    const sizeProblem = `The web UI can only control clusters of up to ${MAX_CONTROLLED_SERVERS} servers.`;
    setText(byId("read-only-reason"), isTooLarge ? sizeProblem : tokenProblem);
  }
}

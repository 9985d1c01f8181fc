/** Explains how far a membership change had come at a given moment. This module doesn't touch the DOM. */

import { addresses, copiesOf } from "../cluster/membership.js";
import { apiCall, apiStatus } from "../trace/membership_requests.js";
import { failureText, quorumChange, stepsText } from "../trace/sentences.js";

/** @typedef {import("../run/membership_changes.js").Change} Change */
/** @typedef {import("../run/membership_changes.js").Entry} Entry */
/** @typedef {Pick<import("../run/player.js").Moment, "run" | "state" | "seq">} Moment */
/** @typedef {"good" | "bad" | "open"} Tone */
/** @typedef {{seq: number, tone: Tone, headline: string, lines: string[]}} Stage `seq` is 0 until it's reached */

/** @param {Change} change @param {Moment} moment */
export function changeProgress(change, moment) {
  const entries = change.entries.filter((entry) => entry.seq <= moment.seq);
  const outcome = reached(change.response, moment)?.outcome;
  return {
    title: stepsText(entries[0]?.steps ?? change.steps, moment.run.names),
    request: requestStage(change, entries, moment),
    copies: entries.map((entry) => copiesStage(entry, moment)),
    noCopies: noCopiesText(change, moment),
    result: entries.length ? resultStage(entries, moment) : resultWithoutEntry(change, outcome?.kind, moment),
    response: responseStage(change, moment),
  };
}

/** Return a part of a change, unless it's still in the future. @template {{seq: number}} T @param {T | undefined} part @param {Moment} moment */
const reached = (part, { seq }) => (part && part.seq <= seq ? part : undefined);

/** @param {number} seq @param {Tone} tone @param {string} headline @param {...string} lines @returns {Stage} */
const stage = (seq, tone, headline, ...lines) => ({ seq, tone, headline, lines });

const byName = new Intl.Collator("en", { numeric: true }).compare;

/** @param {string} text */
const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {Change} change @param {Entry[]} entries @param {Moment} moment */
function requestStage({ request }, [entry], { run }) {
  if (!request) {
    const text = "No operator request is recorded. Autopilot and joining servers also start changes.";
    return { seq: 0, call: null, text };
  }
  const isForwarded = entry && entry.leader !== request.node;
  const route = isForwarded ? `, which forwarded it to the leader, ${entry.leader}` : entry ? ", the leader" : "";
  return {
    seq: request.seq > run.first ? request.seq : 0,
    call: apiCall(request.fields),
    text: `Sent to ${request.node}${route}.`,
  };
}

/** @param {Change} change @param {Moment} moment */
function noCopiesText({ response }, moment) {
  const end = reached(response, moment);
  if (!end)
    return "No server has an entry yet. A leader must first confirm that the cluster would still have a quorum.";
  return end.outcome?.kind === "refused" ? "No entry was created, so no server has it." : "No entry is recorded.";
}

/** Show who has an entry. Once its fate is decided, keep showing that moment. @param {Entry} entry @param {Moment} moment */
function copiesStage(entry, moment) {
  const { names, changes } = moment.run;
  const { config, before, index, term } = entry;
  const [committed, rolledBack, discarded] = [entry.committed, entry.rolledBack, entry.discarded].map((part) =>
    reached(part, moment),
  );
  const decision = committed ?? rolledBack ?? discarded;
  const name = `entry ${index}, “${changes.label(index, term)}”`;
  const fate = committed ? "committed" : rolledBack ? "was rolled back" : "was discarded";
  const copies = new Map((decision?.copies ?? copiesOf(entry, moment.state, names)).map((copy) => [copy.name, copy]));
  const ids = [...new Set([...addresses(before).keys(), ...addresses(config).keys()])];
  const servers = ids.map((id) => {
    const { status = "missing", isUp = true } = copies.get(names.of(id)) ?? {};
    const counts = config.voters.includes(id) || config.outgoing.includes(id);
    const texts = decision
      ? { saved: "had it", saving: "hadn't saved it", missing: "didn't have it" }
      : { saved: "has it", saving: "is saving it", missing: "doesn't have it" };
    const notes = [
      !isUp && "down",
      status === "saving" && "received, not on disk",
      !counts && (config.learners.includes(id) ? "non-voter" : "leaving"),
      !counts && status === "saved" && "not counted",
    ];
    return { id, name: names.of(id), status, counts, text: texts[status], note: notes.filter(Boolean).join(", ") };
  });
  const tally = (/** @type {string[]} */ voters, /** @type {string} */ noun) => {
    const saved = servers.filter(({ id, status }) => status === "saved" && voters.includes(id)).length;
    return `${saved} of ${voters.length} ${noun}${voters.length === 1 ? "" : "s"} (${(voters.length >> 1) + 1} needed)`;
  };
  const total = config.outgoing.length
    ? `${tally(config.outgoing, "old voter")} and ${tally(config.voters, "new voter")}`
    : tally(config.voters, "voter");
  return {
    seq: entry.seq,
    question: decision ? `Who had ${name}, when it ${fate}?` : `Who has ${name}?`,
    servers: servers.sort((a, b) => byName(a.name, b.name)),
    total: `Saved by ${total}.`,
  };
}

/** @param {Change} change @param {string | undefined} kind the outcome @param {Moment} moment */
function resultWithoutEntry({ response }, kind, moment) {
  const seq = reached(response, moment)?.seq;
  if (!seq) return stage(0, "open", "Not started");
  if (kind === "refused") return stage(seq, "bad", "Refused", "The members and the quorum are unchanged.");
  return stage(seq, "open", "Not recorded", "Select the leader to see its configuration.");
}

/** @param {Entry[]} entries @param {Moment} moment */
function resultStage(entries, moment) {
  // The last entry that survived determines the result.
  const entry = entries.findLast(
    ({ committed, discarded, rolledBack }) =>
      reached(committed, moment) || !(reached(discarded, moment) || reached(rolledBack, moment)),
  );
  if (!entry) {
    const { seq = 0, node = "" } = entries[entries.length - 1].discarded ?? {};
    return stage(
      seq,
      "bad",
      "Discarded",
      `The new leader, ${node}, doesn't have the entry. The members are unchanged.`,
    );
  }
  const committed = entry.stage !== "joint" && reached(entry.committed, moment);
  const isRollback = entry.stage === "rollback";
  if (!committed) {
    const rule = "An entry is final once a majority of the voters have saved it and told the leader.";
    return stage(0, "open", isRollback ? "Rolling back" : "Not yet", rule);
  }
  const voters = entry.config.voters.map((/** @type {string} */ id) => moment.run.names.of(id));
  const lines = [`Voters: ${voters.sort(byName).join(", ")}.`, `${capitalized(quorumChange(entry.voters))}.`];
  return isRollback
    ? stage(
        committed.seq,
        "bad",
        "Rolled back",
        "Too few voters confirmed the change, so the leader undid it.",
        ...lines,
      )
    : stage(committed.seq, "good", "Committed", "A majority saved it, so the change is final.", ...lines);
}

/** @param {Change} change @param {Moment} moment */
function responseStage({ request, response }, moment) {
  if (!request) return stage(0, "open", "None");
  const end = reached(response, moment);
  if (!end) return stage(0, "open", "Waiting");
  const { seq, outcome } = end;
  if (!outcome)
    return stage(seq, "bad", "No response", `The trace has none from ${request.node}, so the outcome is unknown.`);
  const status = apiStatus(request.fields, outcome);
  if (outcome.kind === "ok") return stage(seq, "good", `${status} OK`, `${request.node} responded after the commit.`);
  return stage(
    seq,
    "bad",
    `${status} error`,
    `Reason: ${failureText(outcome, moment.run.names)}.`,
    `X-Raft-Outcome: ${outcome.kind}`,
  );
}

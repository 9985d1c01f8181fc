/** Describes an event in context, combining simultaneous link cuts and adding details from earlier events. */

import { printable, sentence } from "../trace/sentences.js";

/** @typedef {import("./run.js").Run} Run */

/** Describe an event in one sentence. @param {Run} run @param {number} seq */
export function eventText(run, seq) {
  if (seq <= run.first) return run.first ? "Earlier events aren't available." : "Nothing has happened yet.";
  const milestone = run.changes.sentence(seq);
  if (milestone) return milestone;
  const event = run.event(seq);
  // The event also has the number of the last disk write that survived, but the logs show what that means.
  if (event.kind === "crash") return printable(`${event.node} is down`);
  const details = run.markers.details.get(seq);
  if (details) return sentence({ ...event, fields: { ...event.fields, ...details } }, run.names);
  const [first, last] = [lastCut(run, seq, -1), lastCut(run, seq, 1)];
  if (first === last) return sentence(event, run.names);
  const links = Array.from({ length: last - first + 1 }, (_, offset) =>
    run
      .event(first + offset)
      .fields.slice(1)
      .join(" "),
  );
  return sentence({ ...event, fields: ["cuts", ...links] }, run.names);
}

/**
 * Return the last event in the series of simultaneous link cuts around `seq`, searching in the direction of `step`.
 * @param {Run} run @param {number} seq @param {1 | -1} step
 */
function lastCut(run, seq, step) {
  let last = seq;
  while (isCut(run, last) && isCut(run, last + step) && run.time(last + step) === run.time(seq)) last += step;
  return last;
}

/** @param {Run} run @param {number} seq */
const isCut = (run, seq) => run.kind(seq) === "fault" && run.event(seq).fields[0] === "cut";

/**
 * A lesson's stops: the events where playback pauses to show a caption. A lecture stops at each caption in its trace
 * and at each client request and response.
 */

import { sceneCalls } from "../drawing/clients.js";

/** @typedef {import("../run/run.js").Run} Run */
/**
 * - `label`: the label of the Next button
 * - `clickable`: the servers that advance the lesson when clicked, replacing the Next button
 * - `choices`: the button labels for a decision
 * - `guesses`: the answers to a question, any of which advances the lesson
 * - `retryLabel`: the label of a button that returns to the decision or restarts the challenge
 * - `transitionText`: the text shown while playing up to this stop, which then happens in real time
 * - `isQuestion`: whether the next stop gives the answer
 * - `note`: the speaker notes
 * @typedef {{seq: number, text: string, label: string, clickable: string[], choices: string[], guesses: string[],
 *   retryLabel: string, transitionText: string, isQuestion: boolean, note: string}} Stop
 */
/**
 * `run` is the name of the lesson's run. A lesson without `stops` is a lecture. With `isPlain`, the diagram shows only
 * the servers and their values. `unnamed` lists the parts of the diagram that stay hidden until a caption mentions
 * them.
 * @typedef {{name: string, title: string, run: string, stops?: (run: Run, clicked: string) => Stop[],
 *   isPlain?: boolean, unnamed?: ("term" | "log")[], task?: import("./task.js").Goal,
 *   decision?: import("./decisions.js").Decision}} Lesson
 */

/** Default values for a stop. */
const DEFAULTS = {
  label: "",
  clickable: [],
  choices: [],
  guesses: [],
  retryLabel: "",
  transitionText: "",
  isQuestion: false,
  note: "",
};

/** @param {number} seq @param {string} text @param {Partial<Stop>} [overrides] @returns {Stop} */
export const stop = (seq, text, overrides = {}) => ({ ...DEFAULTS, seq, text, ...overrides });

/** Return a lecture's stops. @param {Run} run @returns {Stop[]} */
export function stopsOf(run) {
  const captions = captionStops(run);
  const requests = requestStops(run).filter(({ seq }) => {
    // Nothing may come between a question and its answer.
    const followsQuestion = captions.findLast((caption) => caption.seq < seq)?.isQuestion;
    const next = captions.find((caption) => caption.seq > seq);
    // A caption at the same time replaces the request's stop.
    return !next || (!followsQuestion && run.time(next.seq) > run.time(seq));
  });
  return withNotes(
    [...captions, ...requests].sort((a, b) => a.seq - b.seq),
    run,
  );
}

/** Return a stop for each caption, and one for the violation if there is one. @param {Run} run */
function captionStops(run) {
  const { by, violation } = run.markers;
  const captions = by.caption.map((seq) => ({ seq, fields: run.event(seq).fields }));
  const stops = captions
    .filter(({ fields: [kind] }) => kind !== "note")
    .map(({ seq, fields: [kind, text] }) => stop(seq, text, { isQuestion: kind === "ask" }));
  if (violation) stops.push(stop(violation.seq, `An invariant was violated: ${violation.sentence}.`));
  return stops.sort((a, b) => a.seq - b.seq);
}

/** Return a stop for each client request and each response. @param {Run} run */
const requestStops = (run) =>
  sceneCalls(run).flatMap((call) => {
    const { from, to, node, says, client } = call;
    const action = says.endsWith("?") ? `for the value of ${says.slice(0, -4)}` : `to write ${says}`;
    const requestStop = stop(from, `${client ? "The other client" : "A client"} asks ${node} ${action}.`);
    return to ? [requestStop, stop(to, answerText(call))] : [requestStop];
  });

/** @param {import("../run/linearization_points.js").Call} call */
export function answerText({ node, answer }) {
  if (!answer) return "The client gets no response.";
  if (answer === "unknown") return `${node} can't tell whether the request succeeded.`;
  return answer === "refused" ? `${node} rejects the request.` : `${node} responds: ${answer}.`;
}

/** Attach each note to the preceding stop. @param {Stop[]} stops @param {Run} run */
function withNotes(stops, run) {
  for (const seq of run.markers.by.caption) {
    const [kind, text] = run.event(seq).fields;
    const target = stops.findLast((candidate) => candidate.seq < seq) ?? stops[0];
    if (kind === "note" && target) target.note = `${target.note} ${text}`.trim();
  }
  return stops;
}

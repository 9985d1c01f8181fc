/** Records each server's roles over time and the requests that it received. */

import { assignment, valueText } from "../trace/commands.js";
import { LinearizationPoints } from "./linearization_points.js";

/**
 * A span lasts until the next one starts. In addition to the Raft roles, `role` can be `down` or `frozen` (paused).
 * @typedef {{seq: number, role: string, term: number}} Span
 */
/** @typedef {import("./linearization_points.js").Call} Call */

/** @type {Record<string, string>} */
const OPERATIONS = { Query: "read", Command: "write" };

/** The event kinds that affect the history. */
const RELEVANT_KINDS = new Set(["role", "start", "crash", "wipe", "pause", "resume", "request", "outcome"]);
const LOSSES = new Set(["lose-response", "no-response"]); // the faults after which a client gets no response
const RESPONSE_S = 0.01; // A fault doesn't identify its response, so it's the one that its server has just sent.

export class ServerHistory {
  /** @type {Map<string, Span[]>} */
  spans = new Map();
  /** @type {Call[]} */
  calls = [];
  /** The requests that are short enough for the clients in the diagram to display. @type {Call[]} */
  staged = [];
  effects = new LinearizationPoints();
  /** @type {Map<string, Call>} */
  #open = new Map();
  /** Each server's latest response. @type {Map<string, {call?: Call, time: number}>} */
  #responses = new Map();

  /** @param {import("../trace/trace_format.js").TraceEvent} event */
  note(event) {
    this.effects.note(event);
    const { seq, node, kind, cause, fields } = event;
    this.#noteLostResponse(event);
    if (!RELEVANT_KINDS.has(kind)) return;
    const spans = this.spans.get(node) ?? [];
    const last = spans[spans.length - 1];
    const span = (/** @type {string} */ role, term = last?.term ?? 0) => {
      if (!spans.length) this.spans.set(node, spans);
      if (last?.role !== role || last.term !== term) spans.push({ seq, role, term });
    };
    if (kind === "role") span(fields.role, fields.term);
    else if (kind === "start") span("follower", fields.hard.term);
    else if (kind === "crash" || kind === "wipe") {
      span("down");
      this.#abandonRequests(node, seq);
    } else if (kind === "pause") span("frozen");
    else if (kind === "resume") span(spans[spans.length - 2]?.role ?? "follower");
    else if (kind === "request") {
      const asks = (cause === null && OPERATIONS[fields[1].type]) || "";
      const stale = fields[1].stale === true;
      const says = asks && requestText(fields[1]);
      const call = { node, from: seq, to: 0, outcome: "", asks, stale, effect: 0, says, answer: "", client: 0 };
      if (says) this.#assignClient(call);
      this.#openRequest(`${node} ${fields[0]}`, call);
    } else if (kind === "outcome") this.#closeRequest(`${node} ${fields[0]}`, seq, fields[1].kind, fields[1].value);
  }

  /** @param {import("../trace/trace_format.js").TraceEvent} event */
  #noteLostResponse({ time, node, kind, fields }) {
    if (kind === "outcome") this.#responses.set(node, { call: this.#open.get(`${node} ${fields[0]}`), time });
    if (kind !== "fault" || fields[0] !== "request" || !LOSSES.has(fields[2])) return;
    const response = this.#responses.get(fields[1]);
    if (response?.call && time - response.time <= RESPONSE_S) response.call.answer = "";
  }

  /** Assign a request to a client that isn't waiting for a response. @param {Call} call */
  #assignClient(call) {
    call.client = Number([...this.#open.values()].some(({ says, client }) => says && client === 0));
    this.staged.push(call);
  }

  /** Count the outcomes of the client requests up to this event. @param {number} seq */
  outcomes(seq) {
    const counts = { ok: 0, refused: 0, unknown: 0, open: 0 };
    for (const { from, to, outcome, asks } of this.calls) {
      if (from > seq) break;
      if (!asks) continue;
      if (!to || to > seq) counts.open += 1;
      else if (outcome in counts) counts[/** @type {"ok"} */ (outcome)] += 1;
    }
    return counts;
  }

  /** Discard the roles and requests that ended before this event. @param {number} first */
  forget(first) {
    for (const spans of this.spans.values()) {
      spans.splice(
        0,
        Math.max(
          0,
          spans.findLastIndex((span) => span.seq <= first),
        ),
      );
    }
    this.calls = this.calls.filter((call) => !call.to || call.to > first);
    this.staged = this.staged.filter((call) => !call.to || call.to > first);
    this.effects.forget(first);
  }

  /** @param {string} key @param {Call} call */
  #openRequest(key, call) {
    this.#open.set(key, call);
    this.calls.push(call);
  }

  /**
   * Mark a server's pending requests as having an unknown outcome, since a server that's down can't respond.
   * @param {string} node @param {number} seq
   */
  #abandonRequests(node, seq) {
    for (const [key, call] of this.#open) {
      if (call.node !== node) continue;
      this.#closeRequest(key, seq, "unknown");
      call.answer = "";
    }
  }

  /** @param {string} key @param {number} seq @param {string} outcome @param {any} [value] */
  #closeRequest(key, seq, outcome, value) {
    const call = this.#open.get(key);
    if (call) call.answer = responseText(call, outcome, value);
    if (call) Object.assign(call, { to: seq, outcome, effect: outcome === "ok" ? this.effects.of(call, seq) : 0 });
    this.#open.delete(key);
  }
}

/**
 * Return a request's label: "x = 5" for a write, "x = ?" for a read, or an empty string if it's too long.
 * @param {any} request
 */
function requestText({ data, query }) {
  if (data !== undefined) return assignment(data);
  return query?.[0] === "get" ? valueText(query[2], "?") : "";
}

/** @param {Call} call @param {string} outcome @param {any} value */
function responseText({ asks, says }, outcome, value) {
  if (outcome !== "ok") return outcome;
  const [read] = Object.values(value?.variable?.Items ?? {});
  return asks === "read" ? says.replace("?", String(read ?? "nothing")) : "ok";
}

/**
 * Tracks a leader's lease. While the lease lasts, no other server can be elected, so the leader can serve reads without
 * contacting its peers. This module applies the same rules as the servers, uses the leader's own clock, and has no side
 * effects.
 *
 * A lease is tracked only if the leader's election is in the trace. Otherwise, the leader might have permanently given
 * up its lease before the trace started.
 */

import { clockOffset } from "./active_faults.js";
import { at } from "./log.js";

/** @typedef {import("./cluster_state.js").Lease} Lease */

const ROUNDS = 64; // how many rounds to remember; replies to older rounds are too stale to be useful

/** The initial lease of a newly elected leader. @type {Lease} */
export const NEW_LEASE = { roundStarts: [], proven: {} };

/**
 * Return the lease after the leader sends a message. TimeoutNow ends the lease for the rest of the term.
 * @param {Lease} lease @param {any} message @param {number} now
 */
export function withSent(lease, { type, round }, now) {
  if (type === "TimeoutNow") return null;
  if (!(round > (lease.roundStarts.at(-1)?.round ?? 0))) return lease;
  return { ...lease, roundStarts: [...lease.roundStarts.slice(1 - ROUNDS), { round, at: now }] };
}

/** Return the lease after a reply arrives in the leader's term. @param {Lease} lease @param {any} message */
export function withReply(lease, { src, round, incarnation }) {
  const previous = lease.proven[src];
  if (!(round > (previous && previous.incarnation === incarnation ? previous.round : 0))) return lease;
  const startedAt = lease.roundStarts.find((start) => start.round === round)?.at ?? -Infinity;
  return { ...lease, proven: { ...lease.proven, [src]: { round, incarnation, at: startedAt } } };
}

/**
 * Return the lease after a configuration change, dropping the proofs from removed servers.
 * @param {Lease} lease @param {any} config
 */
export function withMembers(lease, { servers }) {
  const members = new Set(servers.map((/** @type {any} */ { id }) => id));
  return { ...lease, proven: Object.fromEntries(Object.entries(lease.proven).filter(([id]) => members.has(id))) };
}

/**
 * Return the seconds left on a server's lease according to its own clock, or 0 if it has no lease.
 * @param {string} name @param {import("./cluster_state.js").State} state @param {number} time
 * @param {import("../trace/names.js").Names} names
 */
export function leaseLeft(name, { servers, faults, lease_s }, time, names) {
  const server = servers.get(name);
  if (!server?.lease || !server.config || at(server.log, server.commit)?.term !== server.term) return 0;
  const { lease, config } = server;
  const now = time + clockOffset(faults, name, time);
  const incarnations = new Map(config.servers.map((/** @type {any} */ member) => [member.id, member.incarnation]));
  const provenAt = (/** @type {string} */ id) => {
    if (id === names.ids.get(name)) return now;
    const proof = lease.proven[id];
    return proof && proof.incarnation === incarnations.get(id) ? proof.at : -Infinity;
  };
  const halves = [config.voters, config.outgoing].filter((half) => half.length);
  const since = halves.map((half) => half.map(provenAt).sort(descending)[half.length >> 1]);
  return Math.max(0, Math.min(...since) + lease_s - now);
}

/** @param {number} a @param {number} b */
const descending = (a, b) => (a === b ? 0 : b - a);

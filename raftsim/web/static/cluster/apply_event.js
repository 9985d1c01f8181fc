/** Updates the cluster state for each event in a trace. This module doesn't read the clock or touch the DOM. */

import { clockOffset, withFault } from "./active_faults.js";
import { newServer } from "./cluster_state.js";
import { NEW_LEASE, withMembers, withReply, withSent } from "./leader_lease.js";
import { at, CONFIG, replaced, startingAfter, upTo } from "./log.js";

/** @typedef {import("../trace/trace_format.js").TraceEvent} TraceEvent */
/** @typedef {import("./cluster_state.js").Server} Server */
/** @typedef {import("./cluster_state.js").State} State */
/** @typedef {import("./log.js").EntryVariants} EntryVariants */

/**
 * Apply the next event to `state` in place. Throws if the event's fields don't match its kind.
 * @param {State} state @param {TraceEvent} event @param {EntryVariants} variants
 */
export function applyEvent(state, event, variants) {
  state.time = event.time;
  state.seq = event.seq;
  const handler = HANDLERS[event.kind];
  if (!handler) return;
  let server = state.servers.get(event.node);
  if (!server) {
    server = newServer();
    if (isClientPacket(event)) state.clients = new Set(state.clients).add(event.node);
    else if (event.node && !state.clients.has(event.node)) state.servers.set(event.node, server);
  }
  handler(server, event.fields, event, state, variants);
}

/** Return whether this is a client's packet event. A client's ID is the same as its name. @param {TraceEvent} event */
const isClientPacket = ({ kind, node, fields }) =>
  fields?.type === "Packet" && node === (kind === "deliver" ? fields.dst : fields.src);

/** Return whether a candidate counts this vote. A pre-vote doesn't count once the real election has started. */
const isCountedVote = (/** @type {any} */ { granted, pre, term }, /** @type {Server} */ server) =>
  granted && (pre ? server.role === "pre-candidate" : term === server.term);

/** @type {Record<string, (server: Server, fields: any, event: TraceEvent, state: State, variants: EntryVariants) => void>} */
const HANDLERS = {
  start(server, { hard, entries, base_index, base_term, snapshot }, event, state, variants) {
    const source = at(server.disk, base_index)?.term === base_term ? server.disk : state.committed;
    const prefix = at(source, base_index) ? upTo(source, base_index) : startingAfter(base_index, base_term);
    const log = replaced(prefix, base_index + 1, toPlaces(base_index + 1, entries, variants));
    Object.assign(server, newServer(), { up: true, seen: "up", term: hard.term, vote: hard.vote, log, disk: log });
    server.snapshot = server.commit = snapshot?.index ?? 0;
    server.heard = event.time;
    const configOffset = entries.findLastIndex((/** @type {any} */ entry) => entry.kind === CONFIG);
    server.config = entries[configOffset]?.data ?? snapshot?.config ?? null;
    server.configIndex = configOffset < 0 ? (snapshot?.config_index ?? 0) : base_index + 1 + configOffset;
  },
  write(server, { seq, hard, first_index, entries, chunk }, event, _, variants) {
    if (hard) Object.assign(server, { term: Math.max(server.term, hard.term), vote: hard.vote });
    const tail = toPlaces(first_index, entries, variants);
    if (first_index) {
      if (first_index <= server.log.last) server.cut = { time: event.time, log: server.log };
      server.log = replaced(server.log, first_index, tail);
    }
    // Two hex digits per byte.
    if (chunk) server.incoming = { index: chunk.meta.index, bytes: chunk.offset + chunk.data.length / 2 };
    server.pending = [...server.pending, { seq, first: first_index, tail, snapshot: chunk?.last ? chunk.meta : null }];
  },
  synced: (server, seq, _, state) => markDurable(server, seq, state),
  crash(server, seq, _, state) {
    markDurable(server, seq, state);
    server.seen ||= "down";
    const { disk: log } = server;
    Object.assign(server, { up: false, paused: false, role: "follower", leader: null, pending: [], log, lease: null });
  },
  snapshot(server, [meta]) {
    server.snapshot = Math.max(server.snapshot, meta.index);
  },
  role(server, { role, term, leader }, event, state) {
    if (role !== "follower" || (leader !== null && leader !== server.leader)) server.heard = event.time;
    // A forced recovery or a new bootstrap can reuse terms.
    if (role === "leader" && server.role === "candidate" && term < (state.members?.term ?? 0)) state.members = null;
    if (role !== server.role || term > server.term) {
      const isElected = state.lease_s && role === "leader" && server.role === "candidate";
      Object.assign(server, { votes: [], match: {}, lease: isElected ? NEW_LEASE : null });
    }
    Object.assign(server, { role, leader, term: Math.max(server.term, term) });
  },
  config(server, { index, config }) {
    Object.assign(server, { configIndex: index, config, lease: server.lease && withMembers(server.lease, config) });
  },
  commit(server, { index, role, term }, _, state) {
    server.commit = Math.max(server.commit, index);
    if (role === "leader" && index > state.committed.last) state.committed = upTo(server.log, index);
    if (
      role === "leader" &&
      server.config?.servers &&
      server.configIndex <= index &&
      term >= (state.members?.term ?? 0)
    )
      state.members = { index: server.configIndex, config: server.config, term };
  },
  apply(server, [index]) {
    server.applied = Math.max(server.applied, index);
  },
  restore(server, { index }) {
    server.applied = Math.max(server.applied, index);
  },
  send(server, message, event, state) {
    const { src, dst } = message;
    state.flying.set(event.seq, { seq: event.seq, time: event.time, src, dst, message, copies: 1 });
    if (state.flying.size > MAX_IN_FLIGHT) state.flying.delete(state.flying.keys().next().value ?? 0);
    if (message.type === "VoteReply" && message.granted && !message.pre) server.heard = event.time;
    if (["AppendReply", "Vote", "VoteReply"].includes(message.type)) server.incarnation = message.incarnation ?? null;
    if (server.lease)
      server.lease = withSent(server.lease, message, event.time + clockOffset(state.faults, event.node, event.time));
  },
  deliver(server, message, event, state) {
    removeCopy(state, event.cause);
    const { type, src, term } = message;
    if (type === "Append" || type === "Install") server.heard = event.time;
    if (type === "VoteReply" && isCountedVote(message, server) && !server.votes.includes(src))
      server.votes = [...server.votes, src];
    if (type === "AppendReply" && message.ok && message.index > (server.match[src] ?? 0)) {
      server.match = { ...server.match, [src]: message.index };
    }
    if (server.lease && term === server.term) server.lease = withReply(server.lease, message);
  },
  drop: (_, __, event, state) => removeCopy(state, event.cause),
  duplicate(_, __, { cause }, state) {
    const sent = cause === null ? undefined : state.flying.get(cause);
    if (sent) state.flying.set(sent.seq, { ...sent, copies: sent.copies + 1 });
  },
  pause: (server) => void (server.paused = true),
  resume: (server) => void (server.paused = false),
  error: (server, text) => void (server.error = text),
  halt: (server, text) => void (server.error = text),
  wipe: (server) => void Object.assign(server, newServer()),
  fault(_, words, { time }, state) {
    const [verb, src, dst] = words;
    const killed = (verb === "crash" || verb === "power off") && state.servers.get(src);
    if (killed) killed.up = false; // the server's own crash event comes next
    if (verb === "cut") state.cuts = new Set(state.cuts).add(`${src} ${dst}`);
    else if (verb === "heal") state.cuts = new Set();
    else state.faults = withFault(state.faults, words, time);
  },
};

const MAX_IN_FLIGHT = 2000; // limit on messages in flight, since a live server's trace may not record their arrival

/** Record that one copy of a message was delivered or dropped. @param {State} state @param {number | null} cause */
function removeCopy(state, cause) {
  const sent = cause === null ? undefined : state.flying.get(cause);
  if (sent && sent.copies > 1) state.flying.set(sent.seq, { ...sent, copies: sent.copies - 1 });
  else if (sent) state.flying.delete(sent.seq);
}

/** Mark the writes up to `seq` as durable. @param {Server} server @param {number} seq @param {State} state */
function markDurable(server, seq, state) {
  const durable = server.pending.filter((write) => write.seq <= seq);
  server.pending = server.pending.slice(durable.length);
  for (const { first, tail, snapshot } of durable) {
    if (first) server.disk = replaced(server.disk, first, tail);
    if (snapshot) install(server, snapshot, state);
  }
}

/**
 * Install a received snapshot, replacing the log if the two conflict.
 * @param {Server} server @param {any} meta @param {State} state
 */
function install(server, meta, state) {
  server.incoming = null;
  server.snapshot = Math.max(server.snapshot, meta.index);
  const committedPrefix = at(state.committed, meta.index) ? upTo(state.committed, meta.index) : null;
  const newLog = committedPrefix ?? startingAfter(meta.index, meta.term);
  if (meta.index > server.commit && at(server.log, meta.index)?.term !== meta.term) server.log = newLog;
  if (at(server.disk, meta.index)?.term !== meta.term) server.disk = newLog;
}

/** @param {number} first @param {any[]} entries @param {EntryVariants} variants */
const toPlaces = (first, entries, variants) =>
  entries.map((entry, offset) => ({ term: entry.term, variant: variants.note(first + offset, entry) }));

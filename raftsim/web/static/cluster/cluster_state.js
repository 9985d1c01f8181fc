/**
 * The state of a cluster after an event, including every server, the messages in flight, and the active faults.
 *
 * Servers are keyed by name. Votes, leaders, and configurations refer to servers by ID, as messages do.
 */

import { EMPTY } from "./log.js";

/** @typedef {import("./log.js").Log} Log */
/**
 * A write that isn't durable yet.
 * @typedef {{seq: number, first: number, tail: import("./log.js").Place[], snapshot: any}} Pending
 */
/**
 * Proof that a server was still following the leader when this round started.
 * @typedef {{round: number, incarnation: number, at: number}} Proof
 */
/**
 * A leader's lease. `roundStarts` holds the start times of the leader's most recent rounds. `proven` holds the latest round
 * that each peer has acknowledged, keyed by ID.
 * @typedef {{roundStarts: readonly {round: number, at: number}[], proven: Readonly<Record<string, Proof>>}} Lease
 */
/**
 * The state of one server.
 *
 * - `seen` is "down" if the trace only has the server's crash, as when it was down before the web UI attached.
 * - `log` is the in-memory log, and `disk` is the durable log.
 * - `heard` is when the server last reset its election timer.
 * - `cut` is the log as it was before the last truncation.
 * - `incarnation` identifies the disk that its last message named, or is null if none has since it started.
 * - `incoming` is how much of a snapshot has been received.
 * - `votes` lists the servers that voted for it, and `match` holds each peer's match index. Both are reset when its
 *   role changes.
 * @typedef {{
 *   up: boolean, paused: boolean, error: string, role: string, term: number, vote: string | null,
 *   leader: string | null, configIndex: number, config: any, log: Log, disk: Log, pending: readonly Pending[],
 *   commit: number, applied: number, snapshot: number, heard: number, cut: {time: number, log: Log} | null,
 *   votes: readonly string[], match: Readonly<Record<string, number>>, lease: Lease | null,
 *   incoming: {index: number, bytes: number} | null, seen: "" | "down" | "up", incarnation: number | null,
 * }} Server
 */
/** @typedef {{seq: number, time: number, src: string, dst: string, message: any, copies: number}} InFlight */
/**
 * `lease_s` is the leader's lease duration, or 0 if leases are disabled. `clients` names the hosts that run client
 * programs. `members` is the last configuration that a leader committed, with that leader's term.
 * @typedef {{
 *   time: number, seq: number, lease_s: number, servers: Map<string, Server>, clients: ReadonlySet<string>,
 *   flying: Map<number, InFlight>,
 *   cuts: ReadonlySet<string>, faults: import("./active_faults.js").Faults, committed: Log,
 *   members: {index: number, config: any, term: number} | null,
 * }} State
 */

/** @returns {Server} */
export const newServer = () => ({
  up: false,
  paused: false,
  error: "",
  role: "follower",
  term: 0,
  vote: null,
  leader: null,
  configIndex: 0,
  config: null,
  log: EMPTY,
  disk: EMPTY,
  pending: [],
  commit: 0,
  applied: 0,
  snapshot: 0,
  heard: 0,
  cut: null,
  votes: [],
  match: {},
  lease: null,
  incoming: null,
  seen: "",
  incarnation: null,
});

/** @param {Iterable<string>} names @param {number} lease_s @returns {State} */
export const initialState = (names, lease_s) => ({
  time: 0,
  seq: 0,
  lease_s,
  servers: new Map([...names].map((name) => [name, newServer()])),
  clients: new Set(),
  flying: new Map(),
  cuts: new Set(),
  faults: new Map(),
  committed: EMPTY,
  members: null,
});

/** Return the names of all servers and clients. @param {State} state */
export const hostNames = ({ servers, clients }) => [...servers.keys(), ...clients];

/** Return a copy of the state that later events won't affect. @param {State} state @returns {State} */
export const copyState = (state) => ({
  ...state,
  servers: new Map([...state.servers].map(([name, server]) => [name, { ...server }])),
  flying: new Map(state.flying),
});

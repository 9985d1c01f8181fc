/**
 * The state of a cluster after an event: every server, the messages in flight and the faults.
 *
 * Servers are known by name. Votes, leaders and configurations have ids, as in messages.
 */

import { EMPTY } from "./log.js";

/** @typedef {import("./log.js").Log} Log */
/**
 * @typedef {{seq: number, first: number, tail: import("./log.js").Place[], snapshot: any}} Pending a write that is not
 *   durable yet
 */
/**
 * @typedef {{round: number, incarnation: number, at: number}} Proof a server followed the leader when this round began
 */
/**
 * A leader's lease. `begun`: when its latest rounds began. `proven`: the newest round that each other server has
 * answered, by id.
 * @typedef {{begun: readonly {round: number, at: number}[], proven: Readonly<Record<string, Proof>>}} Lease
 */
/**
 * One server.
 *
 * `log` is the log in memory, `disk` its durable part. `heard`: when the server last reset its election timer. `cut`:
 * the log before the last truncation. `incoming`: the received part of a snapshot. `votes`: the votes it was given, and
 * `match`: up to where other logs are known to agree; both last as long as its role.
 *
 * @typedef {{
 *   up: boolean, paused: boolean, trouble: string, role: string, term: number, vote: string | null,
 *   leader: string | null, configIndex: number, config: any, log: Log, disk: Log, pending: readonly Pending[],
 *   commit: number, applied: number, snapshot: number, heard: number, cut: {time: number, log: Log} | null,
 *   votes: readonly string[], match: Readonly<Record<string, number>>, lease: Lease | null,
 *   incoming: {index: number, bytes: number} | null,
 * }} Server
 */
/** @typedef {{seq: number, time: number, src: string, dst: string, message: any, copies: number}} InFlight */
/**
 * `lease_s`: the duration of a leader's lease; 0 without leases. `clients`: machines with programs that talk to servers.
 * @typedef {{
 *   time: number, seq: number, lease_s: number, servers: Map<string, Server>, clients: ReadonlySet<string>,
 *   flying: Map<number, InFlight>,
 *   cuts: ReadonlySet<string>, faults: import("./active_faults.js").Faults, committed: Log,
 * }} State
 */

/** @returns {Server} */
export const newServer = () => ({
  up: false,
  paused: false,
  trouble: "",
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
});

/** The names of all machines. @param {State} state */
export const machines = ({ servers, clients }) => [...servers.keys(), ...clients];

/** Copies the state, so that later events leave the copy unchanged. @param {State} state @returns {State} */
export const copyState = (state) => ({
  ...state,
  servers: new Map([...state.servers].map(([name, server]) => [name, { ...server }])),
  flying: new Map(state.flying),
});

/**
 * The challenge at the end of a lesson, in which the user takes over the lesson's cluster.
 *
 * Each move appends steps to the lesson's scenario, which is then simulated again with the same seed. That keeps the
 * history unchanged and gives the move real consequences.
 */

import { newestConfig } from "../cluster/quorum.js";
import { BadTrace } from "../trace/trace_format.js";
import { answerText } from "./stops.js";

/** @typedef {import("../run/run.js").Run} Run */
/** @typedef {import("../cluster/cluster_state.js").State} State */
/**
 * The state of a challenge after a move.
 * - `start`: the servers that were up when the challenge started
 * - `since`: the time when it started
 * - `calls`: the requests since then
 * - `isAnswered`: whether this move's request succeeded
 * - `mostDead`: the most servers that were down at the same time during the challenge
 * @typedef {{run: Run, state: State, start: Set<string>, since: number, dead: number, mostDead: number,
 *   calls: import("../run/linearization_points.js").Call[], isAnswered: boolean}} Facts
 */
/**
 * If `isolates` is set, clicking a server isolates it instead of killing it. If `reads` is set, a client reads after
 * each move instead of writing.
 * @typedef {{prompt: string, isolates?: boolean, reads?: boolean, isSolved: (facts: Facts) => boolean,
 *   takeaway: string}} Goal
 */

const MAX_MOVES = 15; // the whole scenario runs again after each move
const FIRST_VALUE = 11; // larger than any value that the lessons write
const SETTLE_TIME = "5x"; // number of election timeouts to wait, which is almost always enough for an election

/** Return the event that follows the last step of a lesson or move. @param {Run} run */
export const lastStep = ({ markers }) => markers.by.caption.at(-1) ?? 0;

/** Describe a challenge and how to play it. @param {Goal} goal */
export const taskText = ({ prompt, isolates, reads }) =>
  `Your turn! ${prompt} Click a server to ${isolates ? "isolate or reconnect" : "kill or restart"} it. After each
  move, a client tries to ${reads ? "read" : "write"} x.`;

export class Task {
  isSolved = false;
  #moves = 0;
  #mostDead = 0;

  /**
   * @param {Goal} goal
   * @param {Run} run the lesson's run, whose scenario ends with a caption and an optional `expect` section
   * @param {(scenario: string, seed: string) => Promise<Run>} play
   */
  constructor(goal, run, play) {
    this.goal = goal;
    this.run = run;
    this.play = play;
    this.scenario = `${run.header.scenario.split("\nexpect:")[0].trimEnd()}\n`;
    this.startSeq = lastStep(run);
    this.start = new Set(running(run.stateAfter(this.startSeq)));
  }

  /**
   * Simulate a move on the given server, update `run`, and return a description of the result. Throws BadTrace.
   * @param {string} name
   */
  async move(name) {
    if (this.#moves >= MAX_MOVES) throw new BadTrace(`you've used all ${MAX_MOVES} moves. Start over to try again.`);
    const before = lastStep(this.run);
    const { description, steps } = this.#steps(name);
    const scenario = this.scenario + steps.map((step) => `  - ${JSON.stringify(step)}\n`).join("");
    const run = await this.play(scenario, String(this.run.header.seed));
    if (lastStep(run) <= before) throw new BadTrace(run.ending?.reason ?? "");
    Object.assign(this, { run, scenario });
    this.#moves += 1;
    const state = run.stateAfter(lastStep(run));
    const calls = run.history.staged.filter(({ from }) => from > this.startSeq);
    const call = calls.findLast(({ from }) => from > before);
    const dead = state.servers.size - running(state).length;
    const mostDead = (this.#mostDead = Math.max(this.#mostDead, dead));
    const progress = { start: this.start, since: run.time(this.startSeq), calls, mostDead };
    this.isSolved = this.goal.isSolved({ run, state, dead, isAnswered: call?.outcome === "ok", ...progress });
    const failure = `The ${this.goal.reads ? "read" : "write"} doesn't succeed.`;
    const result = `${description} ${call?.outcome === "ok" ? answerText(call) : failure}`;
    return this.isSolved ? `Solved! ${result} ${this.goal.takeaway}` : `${result} Keep going! ${this.goal.prompt}`;
  }

  /**
   * Build the steps for a move: a fault and a client request. The request goes to the leader immediately if there is
   * one. Otherwise, it waits for an election.
   * @param {string} name
   */
  #steps(name) {
    const { names } = this.run;
    const state = this.run.stateAfter(lastStep(this.run));
    const [fault, description] = faultOf(name, state, !!this.goal.isolates);
    const servers = [...state.servers].filter(([server, { up }]) => ("restart" in fault && server === name) || up);
    const remaining = servers.filter(([server]) => !("crash" in fault && server === name));
    const [leader] = remaining.filter(([, { role }]) => role === "leader").sort(([, a], [, b]) => b.term - a.term);
    const { voters } = newestConfig([...state.servers.values()]);
    const [via] = leader ?? remaining.find(([server]) => voters.includes(names.ids.get(server))) ?? [];
    const operation = this.goal.reads ? { get: "x" } : { put: `x=${FIRST_VALUE + this.#moves}` };
    const request = via ? [{ ...operation, via, acked: ">= 0" }] : [];
    const [first, later] = leader ? [request, []] : [[], request];
    return {
      description,
      steps: [fault, ...first, { run: SETTLE_TIME }, ...later, { run: "1x" }, { note: "The move is complete." }],
    };
  }
}

/** @param {State} state */
const running = ({ servers }) => [...servers].filter(([, { up }]) => up).map(([name]) => name);

/**
 * Return the step for a click on a server, and its description.
 * @param {string} name @param {State} state @param {boolean} isolates @returns {[object, string]}
 */
function faultOf(name, state, isolates) {
  const isIsolated = [...state.servers.keys()].every((other) => other === name || state.cuts.has(`${name} ${other}`));
  if (isolates)
    return isIsolated ? [{ heal: "all" }, "All servers are reconnected."] : [{ isolate: name }, `${name} is isolated.`];
  return state.servers.get(name)?.up
    ? [{ crash: name }, `${name} is down.`]
    : [{ restart: name }, `${name} is back up.`];
}

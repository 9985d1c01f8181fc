/**
 * Prints the results of the web UI's code for a trace as JSON, so that tests in Python can compare them.
 *
 * `node page_output.mjs COMMAND TRACE ...`, with these commands:
 *
 * `states SEQ...`: the state after each of these events. `sentences`: a sentence for every event. `violation`: the
 * event that broke an invariant. `statistics [FROM TO]`: statistics of an interval, or of the whole run. `difference
 * OTHER...`: the first difference from each of the other traces. `faults SEQ...`: the faults after each of these
 * events, in words. `calls`: the requests of clients. `leases TIME...`: the remaining lease of each server at these
 * times. `errors OTHER...`: the reasons why these traces are invalid. `story`: a sentence for every important event.
 * `milestones`: the sentences about membership changes. `changes`: how each of those changes ended.
 * `outages`: the periods in which no leader could commit. `status`: the status at the end.
 */
import { readFile } from "node:fs/promises";
import { leaseLeft } from "../../raftsim/web/static/cluster/leader_lease.js";
import { agree, at } from "../../raftsim/web/static/cluster/log.js";
import { pastStatus } from "../../raftsim/web/static/cluster/past_status.js";
import { firstDifference } from "../../raftsim/web/static/compare/run_differences.js";
import { linkFaults, linkSentences } from "../../raftsim/web/static/drawing/link_faults.js";
import { serverStatus } from "../../raftsim/web/static/drawing/server_status.js";
import { changeProgress } from "../../raftsim/web/static/panels/change_progress.js";
import { eventText } from "../../raftsim/web/static/run/event_text.js";
import { readTrace } from "../../raftsim/web/static/run/read_trace.js";
import { statistics } from "../../raftsim/web/static/run/run_statistics.js";
import { TimeScale } from "../../raftsim/web/static/run/time_scale.js";
import { sentence } from "../../raftsim/web/static/trace/sentences.js";

const [command, path, ...rest] = process.argv.slice(2);

/** @param {import("../../raftsim/web/static/cluster/log.js").Log} log */
function plain(log) {
  const terms = [];
  for (let index = log.base + 1; index <= log.last; index++) terms.push(at(log, index)?.term);
  return { base: log.base, terms };
}

/** @param {import("../../raftsim/web/static/run/run.js").Run} run @param {number} seq */
function state(run, seq) {
  const { servers, flying, time } = run.stateAfter(seq);
  const all = [...servers].map(([name, { log, disk, config, ...server }]) => {
    const same = [...servers].filter(([, other]) => agree(log, other.log, log.last)).map(([other]) => other);
    return [name, { ...server, voters: config?.voters ?? null, log: plain(log), disk: plain(disk), same }];
  });
  return { seq, time, servers: Object.fromEntries(all), flying: [...flying.keys()] };
}

/** @param {import("../../raftsim/web/static/run/run.js").Run} run @param {number} seq */
function faults(run, seq) {
  const axis = new TimeScale(run);
  const moment = { run, axis, state: run.stateAfter(seq), time: run.time(seq), place: axis.of(seq) };
  const servers = [...moment.state.servers.keys()].map((name) => [
    name,
    serverStatus(name, moment).map(({ description }) => description),
  ]);
  return { ...Object.fromEntries(servers), links: linkSentences(linkFaults(moment.state, moment.time)) };
}

/** @param {import("../../raftsim/web/static/run/run.js").Run} run @param {number} time */
function leases(run, time) {
  const state = run.stateAfter(run.seqAt(time));
  return Object.fromEntries([...state.servers.keys()].map((name) => [name, leaseLeft(name, state, time, run.names)]));
}

/** @param {import("../../raftsim/web/static/run/run.js").Run} run */
function changes(run) {
  const all = new Set([...run.changes.milestones.values()].flat().map(({ change }) => change));
  return [...all].map((change) => changeProgress(change, { run, state: run.present, seq: run.count }));
}

const COMMANDS = {
  changes,
  status: (run) => pastStatus(run.present, run.names),
  outages: (run) => run.leadership.outages,
  milestones: (run) => [...run.changes.milestones.keys()].map((seq) => run.changes.sentence(seq)),
  calls: (run) => run.history.calls.filter(({ asks }) => asks),
  leases: (run) => rest.map((time) => leases(run, Number(time))),
  faults: (run) => rest.map((seq) => faults(run, Math.min(run.count, Number(seq)))),
  states: (run) => rest.map((seq) => state(run, Number(seq))),
  sentences: (run) => Array.from({ length: run.count }, (_, place) => sentence(run.event(place + 1), run.names)),
  story: (run) => run.markers.by.interesting.map((seq) => eventText(run, seq)),
  violation: (run) => run.markers.violation,
  statistics: (run) => statistics(run, Number(rest[0] ?? 0), Number(rest[1] ?? run.end)),
  difference: (run) => Promise.all(rest.map(async (other) => firstDifference(run, await read(other)))),
};

/** @param {string} path */
const read = async (path) => readTrace(new Blob([await readFile(path)]).stream(), () => {});

/** @param {string} path */
const error = (path) => read(path).then(String, ({ message }) => message);

const output = command === "errors" ? Promise.all([path, ...rest].map(error)) : COMMANDS[command](await read(path));
console.log(JSON.stringify(await output));

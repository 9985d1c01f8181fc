/** Tests outage summaries, including for a history that starts mid-run. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastOutage, outageSoFar, timeWithoutLeader } from "../../raftsim/web/static/run/outage.js";
import { Run } from "../../raftsim/web/static/run/run.js";

const HEADER = JSON.stringify({
  schema: "raftsim.trace/2",
  version: "",
  file: "",
  scenario: "",
  seed: 1,
  servers: { n1: "1", n2: "2" },
  mutant: "",
});
const role = (time, node, role, term) => [time, node, "role", { type: "RoleChanged", role, term, leader: null }];
const commit = (time, node) => [time, node, "commit", { type: "Committed", index: 0, term: 2, role: "leader" }];
const LED = [role(0, "n1", "leader", 1), commit(0.01, "n1")];
const KILLED = [...LED, [825.2, "n1", "crash", 0]];
const ELECTED = [role(825.287, "n2", "leader", 2), commit(825.292, "n2")];

function live(...events) {
  const run = new Run(HEADER, true);
  for (const [time, node, kind, fields] of events)
    run.add(JSON.stringify({ seq: run.count + 1, time, node, kind, cause: null, fields }));
  return run;
}

test("an outage lasts until the next leader commits", () => {
  assert.equal(lastOutage(live(...LED)), "");
  assert.match(lastOutage(live(...KILLED, ELECTED[0])), /There has been no leader since/);
  assert.match(lastOutage(live(...KILLED, ...ELECTED)), /^n1 .* 825.2 s: no leader for 92 ms, until n2 /);
  assert.match(lastOutage(live(...KILLED, ...ELECTED), true), /no leader for at most 92 ms/);
});

test("a later outage under the same leader doesn't replace the failover", () => {
  const paused = [[830, "n2", "pause", null], [831, "n2", "resume", null], commit(831, "n2")];
  assert.match(lastOutage(live(...KILLED, ...ELECTED, ...paused)), /^n1 .* 92 ms, .*\. n2 .* 830.0 s: no leader for/);
  assert.match(lastOutage(live(...KILLED, ...ELECTED, [830, "n2", "crash", 0])), /^n2 .* no leader since/);
});

test("the wait for the first leader isn't an outage, and isn't zero either", () => {
  assert.equal(timeWithoutLeader(live(LED[0]), 0, 9), null);
  assert.equal(timeWithoutLeader(live(...LED), 0, 9), 0);
});

test("an interval counts only its part of an outage", () => {
  const run = live(...KILLED, ...ELECTED);
  assert.equal(timeWithoutLeader(run, 825.25, 900).toFixed(3), "0.042");
  assert.deepEqual(
    [825, 825.25, 826].map((time) => outageSoFar(run, time).toFixed(3)),
    ["0.000", "0.050", "0.000"],
  );
});

test("discarding old history keeps an outage that's still going on", () => {
  const { leadership } = live(...KILLED, ...ELECTED, [830, "n2", "crash", 0], role(999, "n1", "follower", 2));
  leadership.forget(900);
  assert.deepEqual(leadership.outages, [{ start_s: 830, length_s: 169, old_leader: "n2", next_leader: null }]);
});

test("the initial state of the retained history has no known time", () => {
  const run = live(role(825.2, "n1", "leader", 1), commit(825.2, "n1"), KILLED[2], ...ELECTED);
  assert.deepEqual(
    [2, 3, 4].map((seq) => run.isBefore(seq)),
    [true, true, false],
  );
  assert.equal(lastOutage(run), "");
  assert.equal(live(...KILLED).isBefore(1), false);
});

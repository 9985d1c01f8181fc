/** Tests outage summaries, including for a history that starts mid-run. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastOutage } from "../../raftsim/web/static/run/outage.js";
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
const LED = [role(0, "n1", "leader", 1)];
const KILLED = [...LED, [825.2, "n1", "crash", 0]];
const ELECTED = [role(825.287, "n2", "leader", 2), commit(825.292, "n2")];

function live(...events) {
  const run = new Run(HEADER, true);
  for (const [time, node, kind, fields] of events)
    run.add(JSON.stringify({ seq: run.count + 1, time, node, kind, cause: null, fields }));
  return run;
}

test("killing the leader reports the leaderless time and the write downtime", () => {
  assert.equal(lastOutage(live(...LED)), "");
  assert.match(lastOutage(live(...KILLED)), /There has been no leader since/);
  assert.equal(
    lastOutage(live(...KILLED, ...ELECTED)),
    "n1 lost leadership at 825.2 s: no leader for 87 ms, writes unavailable for 92 ms.",
  );
  assert.match(lastOutage(live(...KILLED, ...ELECTED), true), /no leader for at most 87 ms/);
});

test("a leader that steps down may have lost its majority earlier", () => {
  assert.match(
    lastOutage(live(...LED, role(825.2, "n1", "follower", 1), ...ELECTED)),
    /unavailable for at least 92 ms/,
  );
});

test("the initial state of the retained history has no known time", () => {
  const run = live(role(825.2, "n1", "leader", 1), KILLED[1], ...ELECTED);
  assert.deepEqual(
    [1, 2, 3].map((seq) => run.isBefore(seq)),
    [true, true, false],
  );
  assert.equal(lastOutage(run), "");
  assert.equal(live(...KILLED).isBefore(1), false);
});

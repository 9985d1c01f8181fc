/** Agents don't record the messages that a broken connection loses. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { statisticRows } from "../../raftsim/web/static/panels/interval_statistics.js";
import { Run } from "../../raftsim/web/static/run/run.js";
import { statistics } from "../../raftsim/web/static/run/run_statistics.js";

function lost(file, scenario) {
  const header = { schema: "raftsim.trace/2", version: "1", file, scenario, seed: 1, servers: {}, mutant: "" };
  const run = new Run(JSON.stringify(header));
  return new Map(statisticRows(statistics(run, 0, 0), run.omitsLosses)).get("Lost");
}

test("only the protocol tier can show that no message was lost", () => {
  assert.equal(lost("s.yaml", "name: s\n# tier: agent\n"), "none");
  assert.equal(lost("s.yaml", "name: s\ntier: agent\n"), "not recorded");
  assert.equal(lost("s.json", '{"name": "s", "tier": "agent"}'), "not recorded");
  assert.equal(lost("", ""), "not recorded");
});

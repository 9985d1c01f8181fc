/** Which action the web UI highlights. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { nextStep } from "../../raftsim/web/static/actions/next_step.js";
import { withFault } from "../../raftsim/web/static/cluster/active_faults.js";
import { applyEvent } from "../../raftsim/web/static/cluster/apply_event.js";
import { initialState } from "../../raftsim/web/static/cluster/cluster_state.js";
import { Names } from "../../raftsim/web/static/trace/names.js";

/** Build a cluster whose servers n1, n2, … are each "up", "down", "paused", "isolated", or "stalled". */
function cluster(conditions, config = {}) {
  const all = conditions.map((_, index) => `n${index + 1}`);
  const present = initialState(all);
  for (const [index, name] of all.entries()) {
    const condition = conditions[index];
    Object.assign(present.servers.get(name), {
      up: condition !== "down",
      paused: condition === "paused",
      config: { voters: all, outgoing: [], learners: [], ...config },
    });
    if (condition === "stalled") present.faults = withFault(present.faults, ["disk", name, "stall", "inf"], 0);
    if (condition === "isolated")
      for (const other of all) if (other !== name) present.cuts.add(`${name} ${other}`).add(`${other} ${name}`);
  }
  return { present, names: new Names(Object.fromEntries(all.map((name) => [name, name]))) };
}

function highlighted(run, chosen = null, holdsMessages = false) {
  const { actions, repairsAll } = nextStep(run, chosen, holdsMessages);
  return repairsAll ? "Heal and restart all" : (actions[0]?.label ?? "");
}

const combinations = (size) =>
  size
    ? combinations(size - 1).flatMap((rest) => ["up", "down", "paused", "isolated", "stalled"].map((c) => [c, ...rest]))
    : [[]];

test("in every state of up to five servers, a dead server comes first and the quorum survives", () => {
  for (const conditions of [1, 2, 3, 4, 5].flatMap(combinations)) {
    const [label, size] = [highlighted(cluster(conditions)), conditions.length];
    const working = conditions.filter((condition) => condition === "up").length;
    const dead = `n${conditions.indexOf("down") + 1}`;
    let expected = "Heal and restart all";
    if (conditions.includes("down") && working > size / 2) expected = `Remove ${dead}`;
    else if (conditions.includes("down") && working + 1 > size / 2) expected = `Restart ${dead}`;
    else if (working === size || String(conditions) === "isolated")
      expected = size > 2 ? "Kill the leader" : "Add a voter";
    assert.equal(label, expected, String(conditions));
  }
});

test("the selected server is the one to remove, if it's dead", () => {
  const run = cluster(["up", "up", "up", "down", "down"]);
  assert.equal(highlighted(run, "n5"), "Remove n5");
  assert.equal(highlighted(run, "n1"), "Remove n4");
});

test("only members count", () => {
  const voters = ["n1", "n2"];
  assert.equal(highlighted(cluster(["up", "up", "down"], { voters })), "Add a voter");
  assert.equal(highlighted(cluster(["up", "up", "down"], { voters, learners: ["n3"] })), "Remove n3");
  assert.equal(highlighted(cluster(["up", "up", "up"], { voters, learners: ["n3"] })), "Promote n3");
});

test("no kill or removal is suggested during a joint configuration, or while messages are held", () => {
  const joint = { outgoing: ["n1", "n2"] };
  assert.equal(highlighted(cluster(["up", "up", "down"], joint)), "Restart n3");
  assert.equal(highlighted(cluster(["up", "up", "up"], joint)), "");
  assert.equal(highlighted(cluster(["up", "up", "up"]), null, true), "");
});

test("no kill is suggested until a wiped voter has its vote back", () => {
  const afterReply = (listed, config = {}) => {
    const servers = ["n1", "n2", "n3"].map((id) => ({ id, incarnation: id === "n3" ? listed : 1 }));
    const run = cluster(["up", "up", "up"], { servers, ...config });
    const fields = { type: "AppendReply", src: "n3", dst: "n1", incarnation: 2 };
    applyEvent(run.present, { kind: "send", node: "n3", time: 1, seq: 1, fields });
    return highlighted(run);
  };
  assert.equal(afterReply(1), "");
  assert.equal(afterReply(1, { voters: ["n1", "n2"], learners: ["n3"], returning: ["n3"] }), "");
  assert.equal(afterReply(2), "Kill the leader");
});

test("a server that halted needs more than a restart", () => {
  const run = cluster(["up", "down"]);
  run.present.servers.get("n2").error = "EIO";
  assert.equal(highlighted(run), "Heal and restart all");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { withFault } from "../../raftsim/web/static/cluster/active_faults.js";
import { initialState } from "../../raftsim/web/static/cluster/cluster_state.js";
import { pastStatus } from "../../raftsim/web/static/cluster/past_status.js";
import { newestConfig, quorumText, votesText } from "../../raftsim/web/static/cluster/quorum.js";
import { Names } from "../../raftsim/web/static/trace/names.js";

const names = new Names({ a: "1", b: "2", c: "3", d: "4" });

function state(...cuts) {
  const result = initialState(names.ids.keys());
  for (const server of result.servers.values()) server.up = true;
  result.cuts = new Set(cuts);
  return result;
}

const config = (voters, outgoing = [], learners = []) => ({ voters, outgoing, learners });

function status(configuration, moment) {
  for (const server of moment.servers.values()) server.config = configuration;
  return pastStatus(moment, names);
}

test("servers don't count if they're down, isolated, or have a hung disk", () => {
  const [all, three] = [state(), config(["1", "2", "3"])];
  assert.equal(status(three, all).tolerance, 1);
  all.servers.get("a").up = false;
  assert.equal(status(three, all).tolerance, 0);
  assert.equal(status(three, state("a b", "a c")).tolerance, 0);
  const hung = { ...state(), faults: withFault(new Map(), ["disk", "a", "stall", "inf"], 0) };
  assert.equal(status(three, hung).tolerance, 0);
  all.servers.get("b").paused = true;
  assert.equal(status(three, all).tolerance, -1);
});

test("a leader whose followers' disks hang has no quorum", () => {
  const faults = ["b", "c"].reduce((all, name) => withFault(all, ["disk", name, "stall", "inf"], 0), new Map());
  const hung = { ...state(), faults };
  hung.servers.get("a").role = "leader";
  const { text, health } = status(config(["1", "2", "3"]), hung);
  assert.deepEqual([text, health], ["Leader a has no quorum (1/3 servers working, 2 required)", "bad"]);
});

test("a joint configuration needs both halves", () => {
  assert.equal(quorumText(config(["3", "1", "2"]), names), "Quorum: 2 of a, b, c.");
  assert.equal(
    quorumText(config(["1", "2", "3"], ["3", "4"], ["4"]), names),
    "Quorum during the membership change: 2 of a, b, c, and 2 of c, d. Non-voter: d.",
  );
});

test("the reported fault tolerance holds for any set of failures, in both halves", () => {
  const ids = ["1", "2", "3", "4"];
  const parts = [...Array(16).keys()].map((bits) => ids.filter((_, index) => bits & (1 << index)));
  const commits = (half, up) => 2 * half.filter((id) => up.includes(id)).length > half.length;
  for (const voters of parts.slice(1)) {
    for (const outgoing of parts) {
      const halves = outgoing.length ? [voters, outgoing] : [voters];
      const stops = parts.filter(
        (down) =>
          !halves.every((half) =>
            commits(
              half,
              ids.filter((id) => !down.includes(id)),
            ),
          ),
      );
      const most = Math.min(...stops.map((down) => down.length)) - 1;
      assert.equal(status(config(voters, outgoing), state()).tolerance, most, `${voters} ${outgoing}`);
    }
  }
});

test("a configuration that only a dead server has isn't active", () => {
  const { servers } = state();
  const [a, b] = servers.values();
  Object.assign(a, { config: config(["1"]), configIndex: 9 });
  Object.assign(b, { config: config(["2"]), configIndex: 4 });
  assert.deepEqual(newestConfig([a, b]).voters, ["1"]);
  a.up = false;
  assert.deepEqual(newestConfig([a, b]).voters, ["2"]);
});

test("a candidate's vote count", () => {
  const candidate = { up: true, role: "candidate", votes: [], config: config(["1", "2", "3", "4"]) };
  assert.equal(votesText(candidate), "1 vote, needs 3");
  assert.equal(votesText({ ...candidate, role: "pre-candidate", votes: ["2"] }), "2 pre-votes, needs 3");
  assert.equal(votesText({ ...candidate, role: "follower" }), "");
  assert.equal(votesText({ ...candidate, up: false }), "");
});

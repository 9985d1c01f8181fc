import assert from "node:assert/strict";
import { test } from "node:test";
import { withFault } from "../../raftsim/web/static/cluster/active_faults.js";
import { initialState } from "../../raftsim/web/static/cluster/cluster_state.js";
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

test("servers don't count if they're down, isolated, or have a hung disk", () => {
  const all = state();
  assert.equal(quorumText(config(["3", "1", "2"]), all, names), "Quorum: 2 of a, b, c. Tolerates 1 failure.");
  all.servers.get("a").up = false;
  assert.match(quorumText(config(["1", "2", "3"]), all, names), /No fault tolerance/);
  assert.match(quorumText(config(["1", "2", "3"]), state("a b", "a c"), names), /No fault tolerance/);
  const hung = { ...state(), faults: withFault(new Map(), ["disk", "a", "stall", "inf"], 0) };
  assert.match(quorumText(config(["1", "2", "3"]), hung, names), /No fault tolerance/);
  all.servers.get("b").paused = true;
  assert.match(
    quorumText(config(["1", "2", "3"]), all, names),
    /Too few voters can reach each other to commit anything/,
  );
});

test("a joint configuration needs both halves", () => {
  assert.equal(
    quorumText(config(["1", "2", "3"], ["3", "4"], ["4"]), state(), names),
    "Quorum during the membership change: 2 of a, b, c, and 2 of c, d. No fault tolerance. Non-voter: d.",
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
      const expected = most ? `Tolerates ${most} failure${most > 1 ? "s" : ""}` : "No fault tolerance";
      assert.ok(
        quorumText(config(voters, outgoing), state(), names).includes(`. ${expected}.`),
        `${voters} ${outgoing}`,
      );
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

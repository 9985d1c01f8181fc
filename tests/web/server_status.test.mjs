import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEvent } from "../../raftsim/web/static/cluster/apply_event.js";
import { initialState } from "../../raftsim/web/static/cluster/cluster_state.js";
import { EntryVariants } from "../../raftsim/web/static/cluster/log.js";
import { serverStatus } from "../../raftsim/web/static/drawing/server_status.js";
import { Names } from "../../raftsim/web/static/trace/names.js";

test("a snapshot is shown until it has been fully received", () => {
  const run = { names: new Names({ n1: "a" }) };
  const [state, variants] = [initialState(["n1"], 0), new EntryVariants()];
  const apply = (kind, fields) =>
    applyEvent(state, { time: 0, seq: state.seq + 1, node: "n1", kind, cause: null, fields }, variants);
  const descriptions = () => serverStatus("n1", { run, state, time: 0 }).map((status) => status.description);
  const meta = { index: 120, term: 1, config: { voters: ["a"], outgoing: [], learners: [], servers: [] } };
  const write = (seq, offset, last) => {
    const chunk = { meta, offset, data: "00".repeat(1000), last };
    apply("write", { seq, hard: null, first_index: 0, entries: [], chunk });
  };
  apply("start", { hard: { term: 1, vote: null }, entries: [], base_index: 0, base_term: 0, snapshot: null });
  write(1, 0, false);
  assert.deepEqual(descriptions(), ["has received 1.0 kB of the snapshot at index 120"]);
  write(2, 1000, true);
  apply("synced", 1);
  assert.deepEqual(descriptions(), ["has received 2.0 kB of the snapshot at index 120"]);
  apply("synced", 2);
  assert.deepEqual(descriptions(), []);
});

test("a pre-vote that arrives after the election has started isn't counted", () => {
  const [state, variants] = [initialState(["n1"], 0), new EntryVariants()];
  const apply = (kind, fields) =>
    applyEvent(state, { time: 0, seq: state.seq + 1, node: "n1", kind, cause: null, fields }, variants);
  const reply = (src, pre) => apply("deliver", { type: "VoteReply", term: 2, src, dst: "a", granted: true, pre });
  const votes = () => state.servers.get("n1").votes;
  apply("start", { hard: { term: 1, vote: null }, entries: [], base_index: 0, base_term: 0, snapshot: null });
  apply("role", { role: "pre-candidate", term: 1, leader: null });
  reply("b", true);
  assert.deepEqual(votes(), ["b"]);
  apply("role", { role: "candidate", term: 2, leader: null });
  reply("c", true);
  assert.deepEqual(votes(), []);
  reply("b", false);
  assert.deepEqual(votes(), ["b"]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { MembershipChanges } from "../../raftsim/web/static/run/membership_changes.js";
import { BadQuery, parse } from "../../raftsim/web/static/run/search_query.js";
import { Names } from "../../raftsim/web/static/trace/names.js";

const vote = { type: "Vote", src: "1", dst: "2", pre: false, force: false, term: 7, last_index: 3, last_term: 2 };
const EVENTS = [
  { node: "n1", kind: "send", fields: vote },
  { node: "n2", kind: "deliver", fields: vote },
  { node: "n2", kind: "drop", fields: [{ type: "VoteReply", src: "2", dst: "1", granted: true, term: 7 }, "cut"] },
  { node: "n1", kind: "role", fields: { role: "leader", term: 7, leader: "1" } },
  { node: "n1", kind: "write", fields: { hard: { term: 8, vote: null }, entries: [], seq: 4 } },
  { node: "n2", kind: "synced", fields: 7 },
];
const names = new Names({ n1: "1", n2: "2" });
const runOf = (events) => ({
  names,
  changes: new MembershipChanges(names),
  event: (seq) => events[seq],
  node: (seq) => events[seq].node,
  kind: (seq) => events[seq].kind,
});

const search = (query, events = EVENTS) => {
  const test = parse(query, names.ids.keys());
  return [...events.keys()].filter((seq) => test(runOf(events), seq));
};

test("an event must match all parts", () => {
  assert.deepEqual(search("kind:vote"), [0, 1, 2]);
  assert.deepEqual(search("node:N2 kind:Vote term:7"), [1, 2]);
  assert.deepEqual(search("term:8"), [4]);
  assert.deepEqual(search("kind:synced"), [5]);
});

test("an entry is found where it is written, sent, first committed, and applied", () => {
  const append = { type: "Append", prev_index: 4, entries: [{}, {}] };
  const commit = (node, index) => ({ node, kind: "commit", fields: { index } });
  const events = [
    { node: "n1", kind: "write", fields: { first_index: 5, entries: [{}, {}] } },
    { node: "n1", kind: "write", fields: { first_index: 0, entries: [] } },
    { node: "n1", kind: "send", fields: append },
    { node: "n1", kind: "send", fields: { ...append, entries: [] } },
    { node: "n2", kind: "drop", fields: [append, "cut"] },
    commit("n1", 4),
    commit("n1", 6),
    commit("n2", 7),
    commit("n1", 7),
    { node: "n1", kind: "apply", fields: [5, {}] },
    { node: "n1", kind: "apply", fields: [6, {}] },
  ];
  assert.deepEqual(search("entry:6", events), [0, 2, 4, 6, 7, 10]);
  assert.deepEqual(search("entry:7", events), [7, 8]);
});

test("free text matches event descriptions", () => {
  assert.deepEqual(search("N1 term"), [0, 1, 2, 3, 4]);
  assert.deepEqual(search('"n1 is the leader"'), [3]);
  assert.deepEqual(search("leader is cut"), []);
});

test("an invalid query is rejected with a reason", () => {
  for (const [query, why] of [
    ["node:n9", /Unknown server “n9”\. Choose from n1, n2\./],
    ["kind:", /Unknown kind “”\. Choose from write, .*Vote, Append,/],
    ["term:x", /The term must be a number, got “x”/],
    ["from:n1", /Unknown filter “from:”\. Use node:, kind:, term:, or entry:/],
  ]) {
    assert.throws(() => parse(query, names.ids.keys()), BadQuery);
    assert.throws(() => parse(query, names.ids.keys()), { message: why });
  }
});

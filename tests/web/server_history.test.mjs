import assert from "node:assert/strict";
import { test } from "node:test";
import { ServerHistory } from "../../raftsim/web/static/run/server_history.js";

const QUERY = { type: "Query" };

test("the outcome is unknown for clients of a dead server", () => {
  const history = new ServerHistory();
  const tell = (seq, node, kind, fields) => history.note({ seq, node, kind, fields, time: seq, cause: null });
  tell(1, "a", "request", [1, QUERY]);
  tell(2, "b", "request", [1, QUERY]);
  tell(3, "a", "request", [2, QUERY]);
  tell(4, "a", "outcome", [1, { kind: "ok" }]);
  assert.deepEqual(history.outcomes(4), { ok: 1, refused: 0, unknown: 0, open: 2 });
  tell(5, "a", "crash", 0);
  assert.deepEqual(history.outcomes(5), { ok: 1, refused: 0, unknown: 1, open: 1 });
  assert.deepEqual(history.outcomes(4), { ok: 1, refused: 0, unknown: 0, open: 2 });
});

test("commits are counted once, on the first server", () => {
  const history = new ServerHistory();
  const commits = [
    ["a", 100],
    ["b", 99],
    ["a", 103],
    ["b", 103],
    ["b", 104],
    ["a", 110],
  ];
  for (const [place, [node, index]] of commits.entries())
    history.note({ seq: place, node, kind: "commit", fields: { index } });
  assert.deepEqual(
    history.effects.counts((seq) => seq >> 1, 4),
    [0, 3, 7, 0],
  );
});

test("a request takes effect at the right event, also after old events are forgotten", () => {
  const history = new ServerHistory();
  const tell = (seq, kind, fields, cause = null) => history.note({ seq, node: "a", kind, fields, time: seq, cause });
  const apply = (seq, index) => tell(seq, "apply", [index, { data: "" }], seq - 1);
  const ask = (seq, request) => tell(seq, "request", [seq, request]);
  const answer = (seq, number) => {
    tell(seq, "outcome", [number, { kind: "ok" }], seq - 1);
    return history.calls.find(({ from }) => from === number).effect;
  };
  tell(1, "commit", { index: 7 });
  apply(2, 7);
  tell(3, "commit", { index: 8 });
  apply(4, 8);
  history.forget(5);
  ask(6, QUERY);
  assert.equal(answer(7, 6), 6);
  ask(8, { type: "Command" });
  ask(9, QUERY);
  ask(10, { ...QUERY, stale: true });
  tell(11, "commit", { index: 9 });
  apply(12, 9);
  assert.deepEqual([answer(13, 8), answer(14, 9), answer(15, 10)], [11, 11, 0]);
  tell(16, "commit", { index: 10 });
  ask(17, QUERY);
  assert.equal(answer(18, 17), 0, "an answer from the past");
});

test("a client doesn't get a response that was lost", () => {
  const history = new ServerHistory();
  const tell = (seq, time, node, kind, fields) => history.note({ seq, time, node, kind, fields, cause: null });
  const fault = ["request", "a", "lose-response", "GET /v1/var/x", ""];
  tell(1, 1, "a", "request", [1, QUERY]);
  tell(2, 1, "a", "outcome", [1, { kind: "refused" }]);
  tell(3, 2, "", "fault", fault);
  assert.notEqual(history.calls[0].answer, "");
  tell(4, 3, "a", "request", [2, QUERY]);
  tell(5, 3, "a", "outcome", [2, { kind: "refused" }]);
  tell(6, 3.001, "", "fault", fault);
  assert.equal(history.calls[1].answer, "");
});

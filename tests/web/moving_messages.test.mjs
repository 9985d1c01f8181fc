/** Which messages are drawn. */

import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.matchMedia = () => ({ addEventListener() {} }); // for the colors, which are not needed here
const { dots, messagePoint } = await import("../../raftsim/web/static/drawing/moving_messages.js");

/** Each message: its letter, when it was sent, and the event of its arrival. */
const SENT = { 1: ["V", 0, 0], 2: ["V", 1, 5], 3: ["♥", 2, 6], 4: ["A", 3, 0] };
const run = {
  first: 0,
  names: { of: (id) => id },
  letter: (seq) => SENT[seq]?.[0] ?? "",
  time: (seq) => SENT[seq]?.[1] ?? seq,
  arrival: (seq) => SENT[seq]?.[2] ?? 0,
  kind: (seq) => (SENT[seq] ? "send" : "deliver"),
  node: (seq) => (seq < 5 ? "a" : "b"),
};
const flying = (...sent) => ({ flying: new Map(sent.map((seq) => [seq, { seq, src: "a", dst: "b" }])) });
const seen = (moment) => [...dots({ run, seen_s: 0, since: 0, real: false, ...moment })].map(({ seq }) => seq);

test("in the past of real servers only messages that arrive are drawn", () => {
  assert.deepEqual(seen({ state: flying(1, 2, 4), seq: 4, time: 3 }), [1, 2, 4]);
  assert.deepEqual(seen({ state: flying(1, 2, 4), seq: 4, time: 3, real: true }), [2]);
});

test("messages that were sent before the known part of the run are not drawn", () => {
  const moment = {
    run: { ...run, first: 2 },
    state: flying(1, 2, 4),
    seq: 4,
    time: 3,
    seen_s: 0,
    since: 0,
    flight_s: 1,
  };
  assert.deepEqual(seen(moment), [4]);
  const points = new Map([
    ["a", { x: 0, y: 0 }],
    ["b", { x: 100, y: 0 }],
  ]);
  assert.equal(messagePoint(moment, { seq: 2, src: "a", dst: "b" }, points), null);
  assert.ok(messagePoint(moment, { seq: 4, src: "a", dst: "b" }, points));
});

test("messages that have arrived are drawn a little longer, but no heartbeats", () => {
  const moment = { state: flying(4), seq: 6, time: 6 };
  assert.deepEqual(seen(moment), [4]);
  assert.deepEqual(seen({ ...moment, seen_s: 5.5 }), [4, 2]);
  assert.deepEqual(seen({ ...moment, seen_s: 5.5, since: 2 }), [4]);
});

test("many messages have one dot for each link", () => {
  const many = Array.from({ length: 50 }, (_, place) => [place, { seq: 1, src: "a", dst: place % 2 ? "b" : "c" }]);
  const found = [...dots({ run, state: { flying: new Map(many) }, seq: 4, time: 3, seen_s: 0, since: 0 })];
  assert.deepEqual(
    found.map(({ dst, count }) => [dst, count]),
    [
      ["c", 25],
      ["b", 25],
    ],
  );
});

test("a message whose loss isn't recorded doesn't stay on its link", () => {
  assert.deepEqual(seen({ run: { ...run, omitsLosses: true }, state: flying(1, 2, 4), seq: 4, time: 3 }), [2]);
});

/** Tests the client labels in a lecture. */

import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.matchMedia = () => ({ addEventListener() {} });
globalThis.document = { ...globalThis.document, body: { hasAttribute: () => false } };
globalThis.getComputedStyle = () => ({ getPropertyValue: () => "" });
const { drawClients } = await import("../../raftsim/web/static/drawing/clients.js");

test("a request appears at its event, and a crashed server doesn't reply", () => {
  const call = { client: 0, node: "a", from: 3, to: 4, says: "x = 5", outcome: "unknown", answer: "" };
  const run = { history: { staged: [call] }, markers: { by: { caption: [5] } }, time: () => 0 };
  const points = new Map([["a", { x: 0, y: 0, size: 1 }]]);
  const labels = (seq) => {
    const texts = [];
    const fillText = (text) => texts.push(text);
    const context = new Proxy({ fillText }, { get: (own, name) => own[name] ?? (() => ({ width: 0 })) });
    drawClients(context, { run, seq, place: 0, axis: { of: () => 0 }, state: { servers: new Map() } }, points, {
      top: 0,
    });
    return texts;
  };
  assert.deepEqual(labels(2), ["client"]); // at the same time as the request
  assert.deepEqual(labels(3), ["client", "x = 5", "x = 5"]);
  assert.deepEqual(labels(4), ["client", "no reply"]);
});

/** Tests that the page never shows an old verdict as the current one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";

globalThis.document = { ...globalThis.document, documentElement: { dataset: {} } }; // The test files share a process.
globalThis.location = { search: "?live", hash: "" };
const { followVerdict } = await import("../../raftsim/web/static/run/live_verdict.js");
const { shownStatus } = await import("../../raftsim/web/static/panels/shown_status.js");
const { runNextStep } = await import("../../raftsim/web/static/actions/next_step.js");

const HEALTHY = { health: "healthy", headline: "Healthy", writable: true, tolerance: 1, faults: [], next: null };
const reply = (body) => ({ json: async () => body });
const shown = () => shownStatus({ run: { live: true }, live: true });

/** Start polling, and return a function that resolves the latest request. */
function poll({ mock }) {
  mock.timers.enable({ apis: ["setTimeout"] });
  let pending;
  mock.method(globalThis, "fetch", () => new Promise((resolve) => (pending = resolve)));
  void followVerdict(
    () => true,
    () => {},
  );
  return (body) => {
    pending(reply(body));
    return settle();
  };
}

test("a verdict expires if the backend stops responding, and returns when it does again", async (context) => {
  const respond = poll(context);
  await respond({ verdict: HEALTHY });
  context.mock.timers.tick(500);
  assert.equal(shown().health, "good");
  context.mock.timers.tick(5000);
  assert.deepEqual([shown().health, shown().tolerance], ["unknown", null]);
  await respond({ verdict: HEALTHY });
  assert.equal(shown().health, "good");
  context.mock.timers.tick(500);
  await respond({ error: "failed" });
  assert.match(shown().text, /isn't responding/);
});

test("a disconnected cluster's fault tolerance is unknown", () => {
  assert.equal(shownStatus({ run: { lost: true, count: 3 }, seq: 3 }).tolerance, null);
});

test("a refused step doesn't wait for the verdict to change", async (context) => {
  const respond = poll(context);
  await respond({ verdict: { ...HEALTHY, next: { label: "Start n1" } } });
  let answer;
  void runNextStep("Start n1").then((result) => (answer = result));
  await respond({ error: "n1 can't start" });
  assert.deepEqual(answer, { error: "n1 can't start" });
});

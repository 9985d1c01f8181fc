import assert from "node:assert/strict";
import { test } from "node:test";
import { timerEnd } from "../../raftsim/web/static/run/elections.js";
import { readTrace } from "../../raftsim/web/static/run/read_trace.js";

const HEADER = {
  schema: "raftsim.trace/2",
  version: "",
  file: "",
  scenario: "",
  seed: 1,
  servers: { a: "1" },
  mutant: "",
};
const EVENTS = 300;

/** Sends every line on its own, as a slow disk would. */
function* lines() {
  yield HEADER;
  for (let seq = 1; seq <= EVENTS; seq++) yield { time: seq, seq, node: "a", kind: "pause", cause: null, fields: null };
  yield { events: EVENTS, digest: "", verdict: "pass", reason: "", judged: {} };
}

test("a run can be viewed before it is read completely, which does not slow down reading", async (context) => {
  let now = 0;
  context.mock.method(performance, "now", () => (now += 16));
  const bytes = ReadableStream.from(lines()).pipeThrough(
    new TransformStream({ transform: (line, out) => out.enqueue(Buffer.from(`${JSON.stringify(line)}\n`)) }),
  );
  const seen = [];
  const run = await readTrace(bytes, (found) =>
    seen.push([found.count, found.ending, found.stateAfter(found.count).seq]),
  );
  assert.deepEqual([run.count, run.ending?.verdict], [EVENTS, "pass"]);
  assert.ok(seen[0][0] < EVENTS / 3 && seen.every(([count, ending, seq]) => ending === null && seq === count));
  assert.ok(seen.length > 3 && seen.length < 25, String(seen.length));
});

/** The timer of `a` at the moment of each event, which are one second apart. A list is a caption with these timers. */
async function timerEnds(...events) {
  const records = events.map((event, place) => ({
    ...{ time: place + 1, seq: place + 1, node: "a", kind: "pause", cause: null, fields: null },
    ...(event && { node: "", kind: "fault", fields: ["say", "Look.", ...event] }),
  }));
  const end = { events: records.length, digest: "", verdict: "pass", reason: "", judged: {} };
  const text = [HEADER, ...records, end].map((line) => `${JSON.stringify(line)}\n`);
  const run = await readTrace(new Blob(text).stream(), () => {});
  return records.map(({ seq, time }) => timerEnd("a", { run, state: run.stateAfter(seq), seq, time }));
}

test("a caption has the timers that ran before it, each with its start", async () => {
  const second = ["a -0.500000 2.000000", "a 1.250000 4.000000"];
  assert.deepEqual(await timerEnds(null, ["a 2.500000 2.000000"], null, null, second), [null, 4.5, 4.5, 6.25, 6.25]);
});

test("a caption of an earlier release has timers without a start, which hold from then on", async () => {
  assert.deepEqual(await timerEnds(null, ["a 2.500000"], null, ["a 1.250000"], null), [null, 4.5, 4.5, 5.25, 5.25]);
});

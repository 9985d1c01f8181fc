/** How playing slows down for elections. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Elections } from "../../raftsim/web/static/run/elections.js";
import { PlayingTime } from "../../raftsim/web/static/run/playing_time.js";

/** Parts of a run, each with the times of its events. A vote takes 1 ms. */
const stands = (node, time) => [
  [time, node, "role", { role: "candidate" }],
  [time, node, "send", { type: "Vote" }],
];
const heard = (time) => [
  [time, "n2", "deliver", { type: "Vote" }],
  [time, "n2", "send", { type: "VoteReply" }],
];
const answered = (time) => [[time, "n1", "deliver", { type: "VoteReply" }]];
const leads = (node, time) => [[time, node, "role", { role: "leader" }]];
const heartbeat = (time) => [[time, "n1", "send", { type: "Append" }]];
const election = (time) =>
  [stands("n1", time), heard(time + 0.001), answered(time + 0.002), leads("n1", time + 0.002)].flat();
const failed = (time) => [stands("n1", time), heard(time + 0.001), answered(time + 0.002)].flat();

function run(...parts) {
  const events = parts
    .flat()
    .map(([time, node, kind, fields], place) => ({ seq: place + 1, time, node, kind, fields }));
  const elections = new Elections();
  for (const event of events) elections.note(event);
  const time = (seq) => events[seq - 1]?.time ?? 0;
  const next = (seq) => events.find((event) => event.seq > seq && event.kind === "deliver")?.seq ?? 0;
  return {
    first: 0,
    count: events.length,
    end: time(events.length),
    markers: { elections },
    changes: { replications: [] },
    time,
    kind: (seq) => events[seq - 1]?.kind,
    arrival: (seq) => (events[seq - 1]?.kind === "send" && events[seq - 1].fields.type !== "Append" ? next(seq) : 0),
    seqAt: (time) => events.findLastIndex((event) => event.time <= time) + 1,
  };
}

/** The seconds for which playing in real time shows a run, and how many of them in slow motion. */
function shown(found) {
  const playing = new PlayingTime(found);
  let [time, all_s, slow_s] = [0, 0, 0];
  for (; time < found.end; all_s += 0.01) {
    time = playing.after(time, 0.01, 1);
    slow_s += playing.slowed ? 0.01 : 0;
  }
  return { all_s, slow_s };
}

const near = (found, wanted) => assert.ok(Math.abs(found - wanted) < 0.1, `${found} instead of ${wanted}`);

test("an election of 2 ms is shown for two seconds, and the time around it as it was", () => {
  const { all_s, slow_s } = shown(run(heartbeat(0), election(0.5), heartbeat(1), heartbeat(1.5)));
  near(slow_s, 2);
  near(all_s, 3.5);
});

test("of the attempts without a leader, only the first two are shown in slow motion", () => {
  const times = Array.from({ length: 20 }, (_, place) => 0.3 * (place + 1));
  near(shown(run(times.flatMap(failed))).slow_s, 4);
  near(shown(run(times.flatMap(failed), election(7))).slow_s, 6);
});

test("an isolated candidate is not shown in slow motion", () => {
  assert.equal(shown(run(stands("n1", 0.3), stands("n1", 0.6), heartbeat(1))).slow_s, 0);
});

test("candidates that compete are one election", () => {
  const both = run(stands("n1", 0.3), stands("n3", 0.301), heard(0.302), answered(0.303), leads("n3", 0.303));
  assert.equal(both.markers.elections.attempts.length, 1);
});

test("a user can skip an election, but not the next one", () => {
  const found = run(election(0.5), heartbeat(0.9), election(1));
  const playing = new PlayingTime(found);
  playing.after(0.4, 0.2, 1);
  assert.ok(playing.slowed);
  playing.skip();
  assert.equal(playing.after(0.5, 0.1, 1).toFixed(3), "0.600");
  playing.after(0.95, 0.2, 1);
  assert.ok(playing.slowed);
});

test("a long time without events passes within two seconds", () => {
  near(shown(run(heartbeat(0.5), heartbeat(3600), heartbeat(3601))).all_s, 3.5);
});

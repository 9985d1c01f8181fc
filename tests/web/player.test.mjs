import assert from "node:assert/strict";
import { test } from "node:test";
import { eventText } from "../../raftsim/web/static/run/event_text.js";
import { Player } from "../../raftsim/web/static/run/player.js";
import { Run } from "../../raftsim/web/static/run/run.js";

/** Drive playback with these frames instead of a browser's. */
let draw = (_now) => {};
Object.assign(globalThis, {
  matchMedia: () => ({ matches: false }),
  requestAnimationFrame: (next) => (draw = next),
  cancelAnimationFrame: () => {},
});

/** A page that follows a cluster of two servers, whose leader is "a". `clock`: of a simulated cluster. */
function following(clock) {
  const header = { schema: "raftsim.trace/2", version: "", file: "", scenario: "", seed: 1, mutant: "" };
  const run = new Run(JSON.stringify({ ...header, servers: { a: "1", b: "2" } }), true);
  const add = (node, time, kind, fields) =>
    run.add(JSON.stringify({ seq: run.count + 1, time, node, kind, cause: null, fields }));
  const becomes = (node, role, time) => add(node, time, "role", { type: "RoleChanged", role, term: 1, leader: null });
  const ping = (time) => add("b", time, "deliver", { type: "Ping", src: "1", dst: "2" });
  becomes("a", "leader", 1);
  const player = new Player(run, () => {}, clock);
  player.follow();
  let now = performance.now();
  const frames = (count) => {
    for (let frame = 0; frame < count; frame++) draw((now += 16));
  };
  return { player, becomes, ping, frames };
}

test("an election that starts before the displayed time is shown in slow motion", () => {
  const { player, becomes, frames } = following({ speed: 1, usual: 1 });
  frames(20); // nothing arrives, so playback is ahead of the last event
  assert.ok(player.time > 1.05);
  becomes("b", "pre-candidate", 1.05);
  becomes("b", "candidate", 1.051);
  becomes("b", "leader", 1.055);
  player.extend();
  frames(10);
  assert.equal(player.live, false);
  assert.ok(player.pace.slowed);
});

for (const [cluster, clock] of [
  ["real", null],
  ["simulated", { speed: 1, usual: 1 }],
]) {
  test(`an election of ${cluster} servers is shown in slow motion after seconds without an event`, () => {
    const { player, becomes, frames } = following(clock);
    frames(3 * 60);
    becomes("b", "candidate", 4);
    becomes("b", "leader", 4.1);
    player.extend();
    frames(10);
    assert.ok(player.pace.slowed);
  });
}

test("an election stays in slow motion however far playback falls behind the cluster", () => {
  const { player, becomes, ping, frames } = following(null);
  frames(10);
  becomes("b", "candidate", 1.2);
  becomes("b", "leader", 1.21);
  ping(1.4);
  player.extend();
  frames(10);
  assert.ok(player.pace.slowed);
  ping(15);
  player.extend();
  frames(10);
  assert.ok(player.pace.slowed);
  assert.ok(player.time < 1.21);
});

test("playing stops at the end of the run, also in a single frame", () => {
  const header = { schema: "raftsim.trace/2", version: "", file: "", scenario: "", seed: 1, mutant: "" };
  const run = new Run(JSON.stringify({ ...header, servers: { a: "1" } }));
  const fields = { type: "RoleChanged", role: "leader", term: 1, leader: null };
  for (const seq of [1, 2])
    run.add(JSON.stringify({ seq, time: seq, node: "a", kind: "role", cause: null, fields: { ...fields, term: seq } }));
  const player = new Player(run, () => {}, null);
  player.go(1);
  player.toggle();
  assert.equal(player.ended, false);
  draw(performance.now() + 1e7);
  assert.deepEqual([player.playing, player.ended, player.seq], [false, true, 2]);
  player.go(1);
  assert.equal(player.ended, false);
});

test("a paused position can be described after its event is discarded", () => {
  const { player, ping } = following(null);
  player.go(1);
  for (let time = 2; time < 1500; time++) ping(time);
  player.run.forget(1200);
  player.extend();
  assert.equal(eventText(player.run, player.seq), "Earlier events aren't available.");
});

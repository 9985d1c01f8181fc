/** The sides of a line, and partitions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { groups, zonesOf } from "../../raftsim/web/static/cluster/server_groups.js";
import { serverPoints, sidesOfLine } from "../../raftsim/web/static/drawing/geometry.js";

const NAMES = ["n1", "n2", "n3", "n4", "n5"]; // clockwise from the top
const both = (...pairs) => new Set(pairs.flatMap(([one, other]) => [`${one} ${other}`, `${other} ${one}`]));
const moment = (names, zones = new Map()) => ({
  state: { servers: new Map(names.map((name) => [name, {}])), clients: new Set() },
  run: { zones },
});

test("a line parts the servers on its sides, however short it is", () => {
  const points = serverPoints(moment(NAMES));
  const level = (points.get("n2").y + points.get("n3").y) / 2;
  assert.deepEqual(sidesOfLine(points, { x: 250, y: level }, { x: 290, y: level }), [
    ["n1", "n2", "n5"],
    ["n3", "n4"],
  ]);
  assert.deepEqual(sidesOfLine(points, { x: 0, y: 0 }, { x: 0, y: 300 })[1], [], "all servers are on one side");
});

test("groups are servers that reach each other, also through others or in one direction", () => {
  assert.deepEqual(groups(NAMES, new Set()), [NAMES]);
  const halves = both(["n1", "n3"], ["n1", "n4"], ["n2", "n3"], ["n2", "n4"]);
  assert.deepEqual(groups(["n1", "n2", "n3", "n4"], halves), [
    ["n1", "n2"],
    ["n3", "n4"],
  ]);
  assert.deepEqual(groups(["n1", "n2", "n3"], both(["n1", "n3"])), [["n1", "n2", "n3"]]);
  assert.deepEqual(groups(["n1", "n2"], new Set(["n1 n2"])), [["n1", "n2"]]);
});

test("servers in the same zone are adjacent, for both forms of YAML", () => {
  const zones = zonesOf("nodes: [{id: a, zone: eu}, {id: 'b', zone: \"us\"}]\n  - id: c\n    zone: eu\n  - id: d");
  assert.deepEqual(
    [...zones],
    [
      ["a", "eu"],
      ["b", "us"],
      ["c", "eu"],
    ],
  );
  assert.deepEqual([...serverPoints(moment(["d", "a", "b", "c"], zones)).keys()], ["a", "c", "b", "d"]);
});

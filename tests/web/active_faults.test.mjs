import assert from "node:assert/strict";
import { test } from "node:test";
import { activeFaults, withFault } from "../../raftsim/web/static/cluster/active_faults.js";

function countAfter(...lines) {
  const faults = lines.reduce((earlier, line) => withFault(earlier, line.split(","), 0), new Map());
  return activeFaults(faults, 2).length;
}

test("disk faults end when they do in reports", () => {
  assert.equal(countAfter("disk,n1,slow,50", "disk,n1,slow,1"), 0);
  assert.equal(countAfter("disk,n1,slow,50", "attach disk,n1,n2"), 0);
  assert.equal(countAfter("disk,n1,fail,/data/server/x,EIO"), 0);
  assert.equal(countAfter("disk,n1,stall,9", "disk,n1,stall,1"), 1);
});

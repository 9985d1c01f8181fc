/** Describes a server's status other than its role: its lease, an incoming snapshot, and disk or clock faults. */

import { activeFaults, clockOffset } from "../cluster/active_faults.js";
import { leaseLeft } from "../cluster/leader_lease.js";
import { duration } from "../page/number_format.js";
import { diskText } from "../trace/sentences.js";

/**
 * `text` appears next to the icon for this `kind`. `description` is for screen readers.
 * @typedef {{kind: string, text: string, description: string}} Status
 */

const MIN_CLOCK_OFFSET_S = 0.001; // smallest clock offset to show
/** @type {Record<string, string>} */
const DISK_LABELS = {
  stall: "hung",
  slow: "slow",
  fail: "failing",
  "read-only": "read-only",
  full: "full",
  "lying syncs": "lying",
};

/** @param {string} name @param {import("../run/player.js").Moment} moment @returns {Status[]} */
export function serverStatus(name, { state, time, place, axis, run }) {
  const { faults } = state;
  const active = activeFaults(faults, time).filter(({ target }) => target[1] === name);
  const disk = active.filter(({ target }) => target[0] === "disk");
  const busy = active.find(({ target }) => target[0] === "slow apply");
  const clock = faults.get(String(["clock", name]));
  const rate = Number(Number(clock?.values[0] ?? 1).toPrecision(4));
  const ahead_s = clockOffset(faults, name, time);
  const statuses = [];
  if (disk.length) {
    const faultText = disk.map(({ target, values }) => diskText([...target, ...values])).join(" and ");
    statuses.push({ kind: "disk", text: DISK_LABELS[disk[0].target[2]] ?? "", description: `disk ${faultText}` });
  }
  if (rate !== 1) statuses.push({ kind: "clock", text: `${rate}×`, description: `clock runs at ${rate}x speed` });
  else if (clock && ahead_s > MIN_CLOCK_OFFSET_S && axis.isRecent(clock.since, place)) {
    statuses.push({
      kind: "clock",
      text: `+${duration(ahead_s)}`,
      description: `clock is ${duration(ahead_s)} ahead`,
    });
  }
  if (busy) {
    const perEntry = duration(Number(busy.values[0]));
    statuses.push({ kind: "busy", text: "busy", description: `takes ${perEntry} to apply each entry` });
  }
  const { incoming, up } = /** @type {import("../cluster/cluster_state.js").Server} */ (state.servers.get(name));
  if (incoming && up) {
    const received = bytes(incoming.bytes);
    statuses.push({
      kind: "snapshot",
      text: received,
      description: `has received ${received} of the snapshot at index ${incoming.index}`,
    });
  }
  if (leaseLeft(name, state, time, run.names)) statuses.push({ kind: "lease", text: "", description: "holds a lease" });
  return statuses;
}

/** @param {number} size */
const bytes = (size) => (size < 1e6 ? `${(size / 1e3).toPrecision(2)} kB` : `${(size / 1e6).toFixed(1)} MB`);

/**
 * Describe a server's role (or that it's down), whether it's paused, and any other statuses.
 * @param {import("../cluster/cluster_state.js").Server} server @param {Status[]} [statuses]
 */
export function statusText({ up, paused, role, error }, statuses = []) {
  const down = error ? "stopped" : "down";
  const label = up ? role : down;
  return [label, up && paused && "paused", ...statuses.map(({ description }) => description)]
    .filter(Boolean)
    .join(", ");
}

/**
 * Splits the servers' logs into index ranges that look the same on each server from start to end. Even long logs have
 * only a few such ranges.
 */

import { at } from "../cluster/log.js";

/** @typedef {import("../cluster/cluster_state.js").Server} Server */
/**
 * One server's log within a range. `gone` is the entry that was truncated there, if any.
 * @typedef {{term: number, variant: number, committed: boolean, applied: boolean, durable: boolean, known: boolean,
 *   gone: import("../cluster/log.js").Place | null}} Cell
 */
/** @typedef {{from: number, to: number, cells: (Cell | null)[]}} LogRange */

/**
 * Return the ranges in index order.
 * @param {readonly Server[]} servers
 * @param {(server: Server) => boolean} fresh whether to show the server's most recently truncated entries
 * @returns {LogRange[]}
 */
export function logRanges(servers, fresh) {
  const starts = new Set([1]);
  const end = Math.max(
    0,
    ...servers.map((server) => Math.max(server.log.last, fresh(server) ? (server.cut?.log.last ?? 0) : 0)),
  );
  for (const server of servers) for (const start of edges(server, fresh(server))) starts.add(start);
  const order = [...starts].filter((start) => start >= 1 && start <= end).sort((one, other) => one - other);
  return order.map((from, place) => ({
    from,
    to: (order[place + 1] ?? end + 1) - 1,
    cells: servers.map((server) => cell(server, from, fresh(server))),
  }));
}

/** Yield the indexes where a range can start. @param {Server} server @param {boolean} fresh */
function* edges({ log, disk, commit, applied, cut }, fresh) {
  for (const one of fresh && cut ? [log, disk, cut.log] : [log, disk]) {
    yield one.base + 1;
    yield one.last + 1;
    for (const part of one.parts) yield part.from;
  }
  yield commit + 1;
  yield applied + 1;
}

/** @param {Server} server @param {number} index @param {boolean} fresh @returns {Cell | null} */
function cell({ log, disk, commit, applied, cut }, index, fresh) {
  const here = index > log.base ? at(log, index) : null;
  const before = fresh && cut ? at(cut.log, index) : null;
  const gone = before && (before.term !== here?.term || before.variant !== here.variant) ? before : null;
  const known = here !== null || index > log.base;
  if (known && !here && gone === null) return null;
  const synced = here && at(disk, index);
  return {
    term: here?.term ?? 0,
    variant: here?.variant ?? 0,
    gone,
    known: here !== null,
    committed: index <= commit,
    applied: index <= applied,
    durable: !!synced && synced.term === here.term && synced.variant === here.variant,
  };
}

/**
 * Split ranges into rows. Each of the newest entries gets its own row, and each older range gets a single row.
 * @param {readonly LogRange[]} all @param {number} newest how many entries get their own row
 * @returns {LogRange[]}
 */
export function rows(all, newest) {
  const single = (all.at(-1)?.to ?? 0) - newest + 1;
  return all.flatMap((band) => {
    const from = Math.max(band.from, single);
    const old = band.from < from ? [{ ...band, to: Math.min(band.to, from - 1) }] : [];
    const singles = Array.from({ length: Math.max(0, band.to - from + 1) }, (_, place) => from + place);
    return [...old, ...singles.map((index) => ({ ...band, from: index, to: index }))];
  });
}

/**
 * Splits the logs into index ranges within which each server's entries are displayed identically.
 *
 * Even long logs have only a few such ranges.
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
 * @param {(server: Server) => boolean} showsTruncated whether to show the server's most recently truncated entries
 * @returns {LogRange[]}
 */
export function logRanges(servers, showsTruncated) {
  const starts = new Set([1]);
  const end = Math.max(
    0,
    ...servers.map((server) => Math.max(server.log.last, showsTruncated(server) ? (server.cut?.log.last ?? 0) : 0)),
  );
  for (const server of servers) for (const start of edges(server, showsTruncated(server))) starts.add(start);
  const order = [...starts].filter((start) => start >= 1 && start <= end).sort((a, b) => a - b);
  return order.map((from, position) => ({
    from,
    to: (order[position + 1] ?? end + 1) - 1,
    cells: servers.map((server) => cell(server, from, showsTruncated(server))),
  }));
}

/** Yield the indexes where a range can start. @param {Server} server @param {boolean} showsTruncated */
function* edges({ log, disk, commit, applied, cut }, showsTruncated) {
  for (const version of showsTruncated && cut ? [log, disk, cut.log] : [log, disk]) {
    yield version.base + 1;
    yield version.last + 1;
    for (const part of version.parts) yield part.from;
  }
  yield commit + 1;
  yield applied + 1;
}

/** @param {Server} server @param {number} index @param {boolean} showsTruncated @returns {Cell | null} */
function cell({ log, disk, commit, applied, cut }, index, showsTruncated) {
  const entry = index > log.base ? at(log, index) : null;
  const previous = showsTruncated && cut ? at(cut.log, index) : null;
  const gone = previous && (previous.term !== entry?.term || previous.variant !== entry.variant) ? previous : null;
  const known = entry !== null || index > log.base;
  if (known && !entry && gone === null) return null;
  const synced = entry && at(disk, index);
  return {
    term: entry?.term ?? 0,
    variant: entry?.variant ?? 0,
    gone,
    known: entry !== null,
    committed: index <= commit,
    applied: index <= applied,
    durable: !!synced && synced.term === entry.term && synced.variant === entry.variant,
  };
}

/**
 * Split ranges into rows. Each of the newest entries gets its own row, and each older range gets a single row.
 * @param {readonly LogRange[]} ranges @param {number} newest how many entries get their own row
 * @returns {LogRange[]}
 */
export function rows(ranges, newest) {
  const firstSingle = (ranges.at(-1)?.to ?? 0) - newest + 1;
  return ranges.flatMap((range) => {
    const from = Math.max(range.from, firstSingle);
    const old = range.from < from ? [{ ...range, to: Math.min(range.to, from - 1) }] : [];
    const singles = Array.from({ length: Math.max(0, range.to - from + 1) }, (_, offset) => from + offset);
    return [...old, ...singles.map((index) => ({ ...range, from: index, to: index }))];
  });
}

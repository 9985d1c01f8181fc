"""Measure restarting with a long log and joining with an empty disk: python -m benchmarks.recovery -help

For the restart, the benchmark uses the server's storage code to write the data directory of a single-server cluster.
There are no snapshots, so the server has to read and apply every entry. The benchmark reports the time until the server
responds, the time until it commits a write (which requires all earlier entries), and its resident memory. For the join,
see install.py.

Only the last 17,000 entries of the restart generate change events.

In the join's table, memory is each process's resident set size, and the leader's peak is measured from just before the
third server starts.
"""

import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from benchmarks import install
from benchmarks.datadirs import fresh, put, raft_dir
from benchmarks.options import count, counts, parser, run, some_of
from benchmarks.processes import memory_mb
from benchmarks.raftsim_system import DEFAULTS
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import START_TIMEOUT_S, BenchmarkError
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.raft.log import COMMAND, Entry, HardState
from raftsim.raft.output import Write

PARTS = ["log", "snapshot"]
PATHS = 1000  # the number of distinct variables, so the log is long but the state is small
_BATCH = 1000  # entries per write


def main(args: Sequence[str]) -> None:
    options = parser("recovery", "Measure startup with a long log, and snapshot installation on an empty server.", [])
    options.add_argument(
        "-parts", type=some_of(PARTS), default=PARTS, help="measurements to run: log, snapshot (default: both)"
    )
    options.add_argument(
        "-entries", type=counts, default=[100_000, 1_000_000], help="log lengths (default: 100000,1000000)"
    )
    options.add_argument("-megabytes", type=count, default=100, help="snapshot size (default: 100)")
    arguments = options.parse_args(args)
    rows: list[Row] = []
    tables: list[Cells] = []
    if "log" in arguments.parts:
        rows += [_recover(entries) for entries in arguments.entries]
        tables.append(_cells(rows))
    if "snapshot" in arguments.parts:
        rows.append(install.measure(arguments.megabytes))
        tables.append(install.cells(rows[-1]))
    publish(arguments, "recovery", args, rows, tables)


def _recover(entries: int) -> Row:
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        local = LocalCluster.create(Path(directory) / "cluster", replace(DEFAULTS, nodes=1), tied=True)
        (node,) = local.nodes.values()
        progress(f"writing {entries:,} entries")
        _write_log(node.directory / "agent.json", entries)
        log_bytes = sum(path.stat().st_size for path in (raft_dir(node.plan.data_dir) / "wal").iterdir())
        started = time.monotonic()
        try:
            local.start()
            serves_s = time.monotonic() - started
            _await_write(node.plan.http_port)
            writes_s = time.monotonic() - started
            process = node.process()
            assert process is not None
            rss_mb, peak_mb = memory_mb(process.pid)
        except ClusterError as error:
            raise BenchmarkError(str(error)) from None
        finally:
            node.kill()
    row = {"entries": entries, "log_mb": log_bytes / 2**20, "serves_s": serves_s, "writes_s": writes_s}
    row |= {"rss_mb": rss_mb, "peak_mb": peak_mb}
    progress("  ".join(f"{key} {value:,.2f}" for key, value in row.items()))
    return row


def _write_log(config_path: Path, entries: int) -> None:
    """Write a log with `entries` entries for the server with this configuration file."""
    with fresh(config_path) as (data, first):
        for seq, start in enumerate(range(0, entries, _BATCH), start=1):
            numbers = range(start, min(start + _BATCH, entries))
            batch = [Entry(1, COMMAND, put(number % PATHS, number)) for number in numbers]
            data.append([Write(seq, HardState(1, first.voters[0]) if seq == 1 else None, 2 + start, batch)])


def _await_write(port: int) -> None:
    """Wait until the server has committed and applied a new write."""
    deadline = time.monotonic() + 10 * START_TIMEOUT_S
    for status in _write_statuses(port):
        if status == 200:
            return
        if time.monotonic() > deadline:
            raise BenchmarkError(f"the server isn't accepting writes: the last status was {status}")
        time.sleep(0.02)


def _write_statuses(port: int) -> Iterator[int]:
    while True:
        connection = HTTPConnection("127.0.0.1", port, timeout=10 * START_TIMEOUT_S)
        try:
            connection.request("PUT", "/v1/var/recovered", '{"Items": {"k": "v"}}')
            yield connection.getresponse().status
        except OSError, HTTPException:
            yield 0
        finally:
            connection.close()


def _cells(rows: Sequence[Row]) -> Cells:
    cells = [["entries", "log, MB", "time to serve, s", "time to first write, s", "memory, MB", "peak memory, MB"]]
    for row in rows:
        figures = [f"{row[key]:.2f}" for key in ("serves_s", "writes_s")]
        sizes = [f"{row[key]:.0f}" for key in ("log_mb", "rss_mb", "peak_mb")]
        cells.append([f"{row['entries']:,}", sizes[0], *figures, *sizes[1:]])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))

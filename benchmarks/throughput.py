"""Measure committed 256-byte writes per second on loopback: python -m benchmarks.throughput -help

Each round starts a fresh cluster of each system and loads it at each client count. Only one system runs at a time, and
clients write through the leader. Results are medians across the rounds. Only compare results from the same run.

PySyncObj gets a minimal HTTP front end in the same process, which favors it. In "PySyncObj unsynced", the journal is a
memory-mapped file that's never synced while the server is running, so writes aren't durable. In "PySyncObj msync", the
journal is synced after every entry. Batching is disabled there, because a batched command has to wait for the next
tick. Its results vary by a factor of up to five, and a round in which no write succeeds is omitted.

raftsim's agents can't import the `speed` extra, except in the system "raftsim HTTP with speed extra". A server accepts
100 connections per source address, so 256 HTTP clients are spread across three loopback addresses.
"""

import argparse
import sys
from collections.abc import Sequence
from dataclasses import asdict, replace
from math import isnan, nan
from pathlib import Path
from statistics import mean, median

from benchmarks.etcd_system import Etcd
from benchmarks.load import generate
from benchmarks.nomad_system import Nomad
from benchmarks.options import count, counts, duration, parser, present, run, running, sizes
from benchmarks.pysyncobj_system import PySyncObj
from benchmarks.raftsim_system import Raftsim
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import FRAMES, GRPC, SERVERS, BenchmarkError, System

SYSTEMS: list[System] = [
    Raftsim("raftsim HTTP", speed=False),
    Raftsim("raftsim client", protocol=FRAMES, speed=False),
    Raftsim("raftsim HTTP with speed extra", speed=True),
    Etcd("etcd JSON"),
    Etcd("etcd gRPC", protocol=GRPC),
    Nomad(),
    PySyncObj("PySyncObj msync", sync=True),
    PySyncObj("PySyncObj unsynced", sync=False),
]
NOTE = "raftsim runs as a default installation, without the `speed` extra, unless its row says otherwise."


def main(args: Sequence[str]) -> None:
    options = parser("throughput", "Measure committed writes per second.", SYSTEMS)
    options.add_argument("-clients", type=counts, default=[1, 16, 64, 256], help="client counts (default: 1,16,64,256)")
    options.add_argument("-servers", type=sizes, default=[SERVERS], help="cluster sizes (default: 3)")
    options.add_argument("-seconds", type=duration, default=5.0, help="measurement time per client count (default: 5)")
    options.add_argument("-rounds", type=count, default=3)
    options.add_argument("-before", type=_checkout, metavar="DIR", help="also measure raftsim from an older checkout")
    arguments = options.parse_args(args)
    systems = present(SYSTEMS, arguments.systems)
    if arguments.before is not None:
        systems = [version for system in systems for version in _versions(system, arguments.before)]
    rows: list[Row] = []
    for round in range(1, arguments.rounds + 1):
        for servers in arguments.servers:
            for system in systems if round % 2 else reversed(systems):  # A system's cleanup may slow down the next one.
                rows += _drive(system, servers, round, arguments.clients, arguments.seconds)
    publish(arguments, "throughput", args, rows, _tables(rows, arguments.servers, arguments.clients), NOTE)


def _checkout(text: str) -> Path:
    """Parse the path to a checkout. Without this check, a wrong path would measure the installed version twice."""
    if not Path(text, "raftsim", "__init__.py").is_file():
        raise argparse.ArgumentTypeError(f"{text} isn't a raftsim checkout")
    return Path(text).absolute()


def _versions(system: System, before: Path) -> list[System]:
    if not isinstance(system, Raftsim):
        return [system]
    return [system, replace(system, name=f"{system.name}, before", checkout=before)]


def _drive(system: System, servers: int, round: int, clients: Sequence[int], seconds: float) -> list[Row]:
    """Load one system, and return a row with the result or error for each client count."""
    rows = []
    with running(system, servers) as cluster:
        for number in clients:
            leader = cluster.leader()
            requests = [cluster.put_request(leader, client) for client in range(number)]
            pids = [cluster.pid(server) for server in sorted(cluster.servers, key=lambda server: server != leader)]
            row: Row = {"system": system.name, "servers": servers, "round": round, "clients": number}
            try:
                result = generate(leader.port, requests, seconds, cluster.protocol, pids)
            except BenchmarkError as error:
                rows.append(row | {"error": str(error)})
            else:
                rows.append(row | asdict(result))
            progress(_line(rows[-1]))
    return rows


def _line(row: Row) -> str:
    prefix = f"round {row['round']}  {row['system']:<22} {row['servers']} servers {row['clients']:>3} clients  "
    if "error" in row:
        return f"{prefix}{row['error']}"
    figures = f"{row['per_s']:>8,.0f}/s  p50 {row['p50_ms']:.2f} ms  p99 {row['p99_ms']:.2f} ms"
    failed = f"  {row['errors']} failed" if row["errors"] else ""
    return f"{prefix}{figures}{failed}"


def _tables(rows: Sequence[Row], sizes: Sequence[int], clients: Sequence[int]) -> list[Cells]:
    """Return tables of throughput and CPU time per write, or of throughput by cluster size if there are several."""
    if len(sizes) > 1:
        return [_growth(rows, sizes, number) for number in clients]
    return [_writes(rows, clients), _costs(rows, clients)]


def _median(rows: Sequence[Row], key: str, **filters: object) -> float:
    """Return the median of `key` across the rounds, or NaN if every round failed."""
    figures = [row[key] for row in rows if filters.items() <= row.items() and "error" not in row]
    return median(figures) if figures else nan


def _names(rows: Sequence[Row]) -> list[str]:
    return list(dict.fromkeys(row["system"] for row in rows))


def _writes(rows: Sequence[Row], clients: Sequence[int]) -> Cells:
    cells = [["writes/s (p50/p99 ms)", *map(_clients, clients)]]
    for name in _names(rows):
        row = [name]
        for number in clients:
            keys = ("per_s", "p50_ms", "p99_ms")
            per_s, p50, p99 = (_median(rows, key, system=name, clients=number) for key in keys)
            row.append(_cell(per_s, f"{per_s:,.0f} ({p50:.1f}/{p99:.1f})"))
        cells.append(row)
    return cells


def _costs(rows: Sequence[Row], clients: Sequence[int]) -> Cells:
    """Return a table of the median CPU time per write. The follower value is the mean across followers."""
    cells = [["CPU us per write (leader/follower/load)", *map(_clients, clients)]]
    for name in _names(rows):
        row = [name]
        for number in clients:
            filters = {"system": name, "clients": number}
            costs = [result["cpu_us"] for result in rows if filters.items() <= result.items() and "error" not in result]
            parts = [(leader, mean(followers), load) for leader, *followers, load in costs]
            row.append("/".join(f"{median(part):.1f}" for part in zip(*parts, strict=True)) or "-")
        cells.append(row)
    return cells


def _growth(rows: Sequence[Row], sizes: Sequence[int], clients: int) -> Cells:
    """Return a table of writes per second by cluster size, with the ratio of the last size to the first."""
    header = [
        f"writes/s, {_clients(clients)}",
        *("1 server" if size == 1 else f"{size} servers" for size in sizes),
        f"{sizes[-1]} vs. {sizes[0]}",
    ]
    cells = [header]
    for name in _names(rows):
        per_s = [_median(rows, "per_s", system=name, servers=size, clients=clients) for size in sizes]
        ratio = per_s[-1] / per_s[0]
        cells.append([name, *(_cell(figure, f"{figure:,.0f}") for figure in per_s), _cell(ratio, f"{ratio:.2f}")])
    return cells


def _cell(figure: float, text: str) -> str:
    return "-" if isnan(figure) else text


def _clients(number: int) -> str:
    return "1 client" if number == 1 else f"{number} clients"


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))

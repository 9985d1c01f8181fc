"""Measure simulated failover by network delay, with and without fast failover: python -m benchmarks.failover_delay

Each trial kills the leader of a simulated cluster with default settings. It ends when a new leader has committed an
entry from its own term. Times are virtual, so the results are the same on every machine.
"""

import sys
from collections.abc import Sequence
from math import ceil
from random import Random
from statistics import median
from typing import Final

from benchmarks.options import count, duration, parser, run, sizes
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import BenchmarkError
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import settled

DELAYS_MS: Final = (0.1, 1.0, 10.0, 25.0, 40.0, 75.0, 100.0, 150.0)
JITTER: Final = 0.05  # each message's delay varies by this fraction in either direction
LIMIT_S: Final = 300.0  # the time limit for one election


def main(args: Sequence[str]) -> None:
    options = parser(
        "failover_delay", "Measure simulated failover by network delay, with and without fast failover.", []
    )
    options.add_argument("-servers", type=sizes, default=[3, 5], help="cluster sizes (default: 3,5)")
    options.add_argument("-delays", type=_delays, default=DELAYS_MS, help="one-way delays in ms (default: 0.1 to 150)")
    options.add_argument("-seeds", type=count, default=200, help="trials per data point (default: 200)")
    arguments = options.parse_args(args)
    if min(arguments.servers) < 3:
        options.error("-servers: a cluster needs at least 3 servers to survive a failure")
    rows = [
        _measure(servers, delay_ms, arguments.seeds) for servers in arguments.servers for delay_ms in arguments.delays
    ]
    publish(arguments, "failover_delay", args, rows, [_table(rows)])


def failover_s(servers: int, delay_s: float, seed: int, *, fast: bool) -> float:
    """Return the virtual time from the leader's crash to the next leader's first commit."""
    network = NetworkModel(Uniform(delay_s * (1 - JITTER), delay_s * (1 + JITTER)), fifo=True)
    world = World(servers, seed=seed, settings=Settings(fast_failover=fast), network=network, checkers=False)
    _wait_for_leader(world)
    world.run(1 + Random(seed).random())  # Crash at a random point between heartbeats.
    world.crash(_wait_for_leader(world))
    crashed_at = world.now
    _wait_for_leader(world)
    return world.now - crashed_at


def _wait_for_leader(world: World) -> str:
    world.run_until(lambda: settled(world), LIMIT_S)
    leader = world.leader()
    if leader is None:
        raise BenchmarkError(f"seed {world.seed}: no leader after {LIMIT_S:g} virtual seconds")
    return leader


def _measure(servers: int, delay_ms: float, seeds: int) -> Row:
    progress(f"{servers} servers, {delay_ms:g} ms")
    row: Row = {"servers": servers, "delay_ms": delay_ms}
    for key, fast in (("fast_s", True), ("plain_s", False)):
        row[key] = [failover_s(servers, delay_ms / 1000, seed, fast=fast) for seed in range(seeds)]
    return row


def _table(rows: Sequence[Row]) -> Cells:
    cells = [["servers", "one-way delay, ms", "median, s", "without fast failover", "p95, s", "without fast failover"]]
    for row in rows:
        fast, plain = row["fast_s"], row["plain_s"]
        figures = (median(fast), median(plain), _p95(fast), _p95(plain))
        cells.append([str(row["servers"]), f"{row['delay_ms']:g}", *(f"{figure:.2f}" for figure in figures)])
    return cells


def _p95(values: Sequence[float]) -> float:
    return sorted(values)[ceil(0.95 * len(values)) - 1]


def _delays(text: str) -> list[float]:
    return [duration(item) for item in text.split(",")]


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))

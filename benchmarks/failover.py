"""Measure write downtime after kill -9 of the leader: python -m benchmarks.failover -help

Each trial kills the leader and then sends a write every 10 ms, alternating between the surviving servers. Each write
uses its own connection and has a one-second timeout. The trial ends at the first success, and the killed server is then
restarted.
"""

import asyncio
import random
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from statistics import median

from benchmarks.etcd_system import Etcd
from benchmarks.httpbytes import MessageReader
from benchmarks.options import count, parser, present, run, running
from benchmarks.raftsim_system import DEFAULTS, Raftsim
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import BenchmarkError, Cluster, Server, System

PROBE_INTERVAL_S = 0.01
PROBE_TIMEOUT_S = 1.0
GIVE_UP_S = 30.0
_MAX_BYTES = 1 << 16

# etcd picks a random timeout of 10 to 19 ticks, where a tick is a tenth of its election timeout.
_SLOW = replace(DEFAULTS, heartbeat_interval_s=0.1, election_timeout_min_s=1.0, election_timeout_max_s=1.9)
_QUICK = replace(DEFAULTS, heartbeat_interval_s=0.01, election_timeout_min_s=0.1, election_timeout_max_s=0.19)
SYSTEMS: list[System] = [
    Raftsim("raftsim defaults"),
    Raftsim("raftsim 100/1000", _SLOW),
    Raftsim("raftsim 100/1000 without fast failover", _SLOW, (("fast_failover", False),)),
    Raftsim("raftsim 10/100 without fast failover", _QUICK, (("fast_failover", False),)),
    Etcd("etcd 100/1000", heartbeat_ms=100, election_ms=1000),
    Etcd("etcd 10/100", heartbeat_ms=10, election_ms=100),
]


def main(args: Sequence[str]) -> None:
    options = parser("failover", "Measure the time until a write succeeds after kill -9 of the leader.", SYSTEMS)
    options.add_argument("-trials", type=count, default=30)
    arguments = options.parse_args(args)
    rows: list[Row] = []
    for system in present(SYSTEMS, arguments.systems):
        with running(system) as cluster:
            for trial in range(1, arguments.trials + 1):
                outage_s = _trial(cluster)
                rows.append({"system": system.name, "trial": trial, "outage_s": outage_s})
                progress(f"{system.name:<40} trial {trial:>2}  {outage_s:.3f} s")
    publish(arguments, "failover", args, rows, [_summary(rows)])


def _trial(cluster: Cluster) -> float:
    _await_all(cluster)
    time.sleep(random.uniform(0.2, 0.4))  # Kill the leader at a random point between heartbeats.
    leader = cluster.leader()
    survivors = [server for server in cluster.servers if server != leader]
    outage_s = asyncio.run(_outage(cluster, survivors, lambda: cluster.kill(leader)))
    cluster.restart(leader)
    return outage_s


def _await_all(cluster: Cluster) -> None:
    """Wait until every server accepts writes, which shows that each one has caught up and knows the leader."""
    for server in cluster.servers:
        asyncio.run(_outage(cluster, [server], lambda: None))


async def _outage(cluster: Cluster, servers: Sequence[Server], kill: Callable[[], None]) -> float:
    """Call `kill`, and return the number of seconds until a write to one of `servers` succeeds."""
    requests = [(server.port, cluster.put_request(server, 0)) for server in servers]
    done = asyncio.Event()
    started = time.monotonic()
    kill()
    probes: set[asyncio.Task[None]] = set()
    number = 0
    while not done.is_set():
        if time.monotonic() - started > GIVE_UP_S:
            raise BenchmarkError(f"no write succeeded within {GIVE_UP_S:g} s after the leader was killed")
        probe = asyncio.create_task(try_write(*requests[number % len(requests)], done.set))
        probes.add(probe)
        probe.add_done_callback(probes.discard)
        number += 1
        try:
            await asyncio.wait_for(done.wait(), PROBE_INTERVAL_S)
        except TimeoutError:
            continue
    outage_s = time.monotonic() - started
    for probe in probes:
        probe.cancel()
    await asyncio.gather(*probes, return_exceptions=True)
    return outage_s


async def try_write(port: int, request: bytes, on_success: Callable[[], None]) -> None:
    """Send one write on a new connection, and call `on_success` if it succeeds."""
    try:
        async with asyncio.timeout(PROBE_TIMEOUT_S):
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            try:
                writer.write(request)
                messages = MessageReader()
                while data := await reader.read(_MAX_BYTES):
                    for line, _ in messages.feed(data):
                        if line.split()[1] == b"200":
                            on_success()
                        return
            finally:
                writer.close()
    except OSError, TimeoutError:
        return


def _summary(rows: Sequence[Row]) -> Cells:
    cells = [["downtime after kill -9 of the leader, s", "trials", "median", "min", "max"]]
    for name in dict.fromkeys(row["system"] for row in rows):
        outages = [row["outage_s"] for row in rows if row["system"] == name]
        figures = (median(outages), min(outages), max(outages))
        cells.append([name, str(len(outages)), *(f"{figure:.3f}" for figure in figures)])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))

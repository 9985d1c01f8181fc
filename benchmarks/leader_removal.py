"""Measure the pause in writes when an operator removes the leader: python -m benchmarks.leader_removal -help

Each trial starts three new servers with their default settings. A client sends a write every 10 ms, alternating between
the two servers that stay. The pause is the longest time between two successful writes, from just before the operator's
first request until the new leader has been serving for a while.
"""

import asyncio
import json
import random
import sys
import time
from collections.abc import Callable, Sequence
from http.client import HTTPConnection, HTTPException
from itertools import cycle, pairwise
from statistics import median
from typing import Any, Protocol

from benchmarks.etcd_system import Etcd
from benchmarks.failover import GIVE_UP_S, PROBE_INTERVAL_S, try_write
from benchmarks.nomad_system import Nomad
from benchmarks.options import count, duration, parser, present, run, running
from benchmarks.raftsim_system import Raftsim
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import BenchmarkError, Cluster, Server, System, wait_for

SYSTEMS: list[System] = [Raftsim("raftsim"), Nomad("Nomad"), Etcd("etcd")]
DIRECT = "remove"
AFTER_TRANSFER = "transfer, then remove"
_SETTLE_S = 6.0  # etcd rejects a removal until its members have been connected for five seconds
_QUIET_S = 0.5  # Polling for the new leader only starts after this, so that it doesn't lengthen a short pause.


class Operator(Protocol):
    """A system's API for changing its leader. Methods raise BenchmarkError."""

    def transfer(self, leader: Server, target: Server) -> None: ...

    def remove(self, server: Server, via: Server) -> None: ...


class NomadOperator:
    """The requests behind `operator raft transfer-leadership` and `remove-peer`, for Nomad and raftsim."""

    def __init__(self, cluster: Cluster) -> None:
        peers = _request(cluster.leader(), "GET", "/v1/operator/raft/configuration")["Servers"]
        self._ids = {peer["Node"].removesuffix(".global"): peer["ID"] for peer in peers}

    def transfer(self, leader: Server, target: Server) -> None:
        _request(leader, "PUT", f"/v1/operator/raft/transfer-leadership?id={self._ids[target.name]}")

    def remove(self, server: Server, via: Server) -> None:
        _request(via, "DELETE", f"/v1/operator/raft/peer?id={self._ids[server.name]}")


class EtcdOperator:
    """The requests behind `etcdctl move-leader` and `member remove`."""

    def __init__(self, cluster: Cluster) -> None:
        members = _request(cluster.leader(), "POST", "/v3/cluster/member/list", {})["members"]
        self._ids = {member["name"]: member["ID"] for member in members}

    def transfer(self, leader: Server, target: Server) -> None:
        _request(leader, "POST", "/v3/maintenance/transfer-leadership", {"targetID": self._ids[target.name]})

    def remove(self, server: Server, via: Server) -> None:
        _request(via, "POST", "/v3/cluster/member/remove", {"ID": self._ids[server.name]})


def main(args: Sequence[str]) -> None:
    options = parser("leader_removal", "Measure the pause in writes when the leader is removed.", SYSTEMS)
    options.add_argument("-trials", type=count, default=10)
    options.add_argument("-settle", type=duration, default=_SETTLE_S, help="seconds to let each new cluster run first")
    arguments = options.parse_args(args)
    systems = present(SYSTEMS, arguments.systems)
    rows: list[Row] = []
    for trial in range(1, arguments.trials + 1):  # The systems take turns, because the machine's speed drifts.
        for system in systems:
            for procedure in (DIRECT, AFTER_TRANSFER):
                pause_s = _trial(system, procedure, arguments.settle)
                rows.append({"system": system.name, "procedure": procedure, "trial": trial, "pause_s": pause_s})
                progress(f"{system.name:<8} {procedure:<22} trial {trial:>2}  {pause_s:.3f} s")
    publish(arguments, "leader_removal", args, rows, [_summary(rows)])


def _trial(system: System, procedure: str, settle_s: float) -> float:
    with running(system) as cluster:
        time.sleep(settle_s + random.uniform(0, 0.2))  # Start at a random point between heartbeats.
        operator: Operator = EtcdOperator(cluster) if isinstance(system, Etcd) else NomadOperator(cluster)
        leader = cluster.leader()
        remaining = [server for server in cluster.servers if server != leader]

        def replace_leader() -> None:
            if procedure == AFTER_TRANSFER:
                operator.transfer(leader, remaining[0])
            operator.remove(leader, via=remaining[0])
            time.sleep(_QUIET_S)
            wait_for(lambda: cluster.leader() != leader or None, "another server to become the leader")

        return asyncio.run(_longest_pause_s(cluster, remaining, replace_leader))


async def _longest_pause_s(cluster: Cluster, servers: Sequence[Server], operate: Callable[[], None]) -> float:
    """Write to `servers` while `operate` runs in a thread, and return the longest time between two successes."""
    successes: list[float] = []
    succeeded = asyncio.Event()

    def record_success() -> None:
        successes.append(time.monotonic())
        succeeded.set()

    async def next_success() -> None:
        succeeded.clear()
        try:
            await asyncio.wait_for(succeeded.wait(), GIVE_UP_S)
        except TimeoutError:
            raise BenchmarkError(f"no write succeeded within {GIVE_UP_S:g} s") from None

    async def write() -> None:
        async with asyncio.TaskGroup() as writes:
            for server in cycle(servers):
                writes.create_task(try_write(server.port, cluster.put_request(server, 0), record_success))
                await asyncio.sleep(PROBE_INTERVAL_S)

    writer = asyncio.create_task(write())
    try:
        await asyncio.sleep(_QUIET_S)  # The first writes are slower.
        await next_success()
        del successes[:-1]
        await asyncio.to_thread(operate)
        await next_success()
    finally:
        writer.cancel()
        await asyncio.gather(writer, return_exceptions=True)
    return max(later - earlier for earlier, later in pairwise(successes))


def _request(server: Server, method: str, path: str, body: object = None) -> Any:
    """Send an operator's request, and return the JSON in its response, if any. Raises BenchmarkError."""
    connection = HTTPConnection("127.0.0.1", server.port, timeout=GIVE_UP_S)
    try:
        connection.request(method, path, None if body is None else json.dumps(body))
        response = connection.getresponse()
        text = response.read().decode()
    except (OSError, HTTPException) as error:
        raise BenchmarkError(f"{method} {path} failed on {server.name}: {error}") from None
    finally:
        connection.close()
    if response.status != 200:
        raise BenchmarkError(f"{method} {path} failed on {server.name}: {response.status} {text.strip()}")
    return json.loads(text) if text else None


def _summary(rows: Sequence[Row]) -> Cells:
    cells = [["pause in writes, s", "procedure", "trials", "median", "min", "max"]]
    for procedure in (DIRECT, AFTER_TRANSFER):
        for name in dict.fromkeys(row["system"] for row in rows):
            pauses = [row["pause_s"] for row in rows if (row["system"], row["procedure"]) == (name, procedure)]
            figures = (median(pauses), min(pauses), max(pauses))
            cells.append([name, procedure, str(len(pauses)), *(f"{figure:.3f}" for figure in figures)])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))

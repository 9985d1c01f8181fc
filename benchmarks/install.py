"""Measure how long an empty server takes to install a snapshot, and how much that delays a client's writes.

Two servers start with a snapshot and no earlier log entries, so the leader has to send the snapshot to the third. A
single client writes sequentially through the leader. Its longest gap is the longest time between two successful
responses.
"""

import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from itertools import pairwise
from pathlib import Path
from typing import Self

from benchmarks.datadirs import fresh, put, raft_dir
from benchmarks.processes import memory_mb, reset_peak_memory
from benchmarks.raftsim_system import DEFAULTS
from benchmarks.report import Cells, Row, progress
from benchmarks.systems import START_TIMEOUT_S, BenchmarkError
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.credentials import NO_CREDENTIALS
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.machine.standard import standard_machine
from raftsim.raft.log import HardState, SnapshotMeta
from raftsim.raft.output import Chunk, Write
from raftsim.server.storage.snapshot_file import parse_name

BEFORE_S = 2.0  # how long the client writes before the third server starts
_TIMEOUT_S = 10 * START_TIMEOUT_S
_POLL_S = 0.02


@dataclass(frozen=True, slots=True)
class _State:
    variables: int
    parts: list[bytes]

    @property
    def mb(self) -> float:
        return sum(map(len, self.parts)) / 2**20


def measure(megabytes: int) -> Row:
    """Install a snapshot of about `megabytes` MB and return the measurements. Raises BenchmarkError."""
    progress(f"creating a {megabytes} MB snapshot")
    state = _state(megabytes << 20)
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        local = LocalCluster.create(Path(directory) / "cluster", DEFAULTS, tied=True)
        *initial_nodes, third = local.nodes.values()
        try:
            for node in initial_nodes:
                _write_snapshot(node, state)
            results = _install(local, initial_nodes, third, state)
        except ClusterError as error:
            raise BenchmarkError(str(error)) from None
        finally:
            for node in local.nodes.values():
                node.kill()
    row = {"snapshot_mb": state.mb, "variables": state.variables, **results}
    progress("  ".join(f"{key} {value:,.2f}" for key, value in row.items()))
    return row


def _state(target_bytes: int) -> _State:
    """Create enough variables to make a snapshot of about `target_bytes`."""
    machine = standard_machine()
    machine.apply(2, put(0, 0))
    empty_size, single_size = (sum(map(len, sample.snapshot())) for sample in (standard_machine(), machine))
    number = max(1, target_bytes // (single_size - empty_size))
    for index in range(1, number):
        machine.apply(2 + index, put(index, index))
    return _State(number, list(machine.snapshot()))


def _write_snapshot(node: ClusterNode, state: _State) -> None:
    """Write `state` to the disk of a server that has never started, as if it had received the snapshot."""
    with fresh(node.directory / "agent.json") as (data, first):
        meta = SnapshotMeta(1 + state.variables, 1, first, 1)
        offset = 0
        for number, part in enumerate(state.parts, start=1):
            chunk = Chunk(meta, offset, part, last=number == len(state.parts))
            data.append([Write(number, HardState(1, None) if number == 1 else None, chunk=chunk)])
            offset += len(part)


def _install(local: LocalCluster, initial_nodes: Sequence[ClusterNode], third: ClusterNode, state: _State) -> Row:
    _start(initial_nodes)
    leader = local.await_leader(_TIMEOUT_S)
    if leader is None or leader.pid is None:
        raise BenchmarkError("the two servers with the snapshot didn't elect a leader")
    http_port = local.nodes[leader.name].plan.http_port
    with _Client(http_port) as client:
        _await(client.has_succeeded, "the leader didn't accept a write")  # It may still be restoring its snapshot.
        time.sleep(BEFORE_S)
        reset_peak_memory(leader.pid)
        before_mb, _ = memory_mb(leader.pid)
        started = time.monotonic()
        _start([third])
        serves_s = time.monotonic() - started
        _await(lambda: _has_snapshot(third), "the third server didn't receive the snapshot")
        received_s = time.monotonic() - started
        _await(lambda: _has_caught_up(local.nodes[leader.name], third), "the third server didn't catch up")
        caught_up_s = time.monotonic() - started
    process = third.process()
    assert process is not None
    return {
        "serves_s": serves_s,
        "received_s": received_s,
        "caught_up_s": caught_up_s,
        "mb_per_s": state.mb / (received_s - serves_s),
        "gap_before_ms": 1000 * client.longest_gap(started - BEFORE_S, started),
        "gap_ms": 1000 * client.longest_gap(started, started + caught_up_s),
        "elections": _term(local.status()) - leader.term,
        "leader_before_mb": before_mb,
        "leader_peak_mb": memory_mb(leader.pid)[1],
        "follower_mb": memory_mb(process.pid)[0],
        "follower_peak_mb": memory_mb(process.pid)[1],
    }


def _start(nodes: Sequence[ClusterNode]) -> None:
    for node in nodes:
        node.launch()
    for node in nodes:
        node.await_ready(time.monotonic() + _TIMEOUT_S)


def _has_snapshot(node: ClusterNode) -> bool:
    """Return whether the server has a complete snapshot on disk. Partial snapshots have different filenames."""
    directory = raft_dir(node.plan.data_dir) / "snapshots"
    return any(parse_name(path.name) for path in directory.glob("*"))


def _has_caught_up(leader: ClusterNode, node: ClusterNode) -> bool:
    """Return whether the server has applied every entry that the leader has committed so far."""
    leader_status, follower_status = leader.status(NO_CREDENTIALS), node.status(NO_CREDENTIALS)
    return bool(leader_status and follower_status and follower_status["applied_index"] >= leader_status["commit_index"])


def _term(statuses: Sequence[NodeStatus]) -> int:
    return max(status.term for status in statuses)


def _await(condition: Callable[[], bool], failure: str) -> None:
    deadline = time.monotonic() + _TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise BenchmarkError(f"{failure} within {_TIMEOUT_S:g} s")
        time.sleep(_POLL_S)


class _Client:
    """A client that writes from a background thread for the duration of the `with` block."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._success_times: list[float] = []  # the times of successful writes
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    def has_succeeded(self) -> bool:
        return bool(self._success_times)

    def longest_gap(self, since: float, until: float) -> float:
        """Return the longest time between successful writes from `since` to `until`, in seconds."""
        times = [since, *(at for at in self._success_times if since < at < until), until]
        return max(after - before for before, after in pairwise(times))

    def _write(self) -> None:
        connection = HTTPConnection("127.0.0.1", self._port, timeout=_TIMEOUT_S)
        while not self._stop.is_set():
            try:
                connection.request("PUT", "/v1/var/gap", '{"Items": {"k": "v"}}')
                response = connection.getresponse()
                response.read()
                if response.status == 200:
                    self._success_times.append(time.monotonic())
            except OSError, HTTPException:
                connection.close()  # The next request reconnects.
        connection.close()


def cells(row: Row) -> Cells:
    """Return a table with one row per measurement, because a single row would be too wide."""
    return [
        ["snapshot install", f"{row['snapshot_mb']:.0f} MB, {row['variables']:,} variables"],
        ["time until the empty server is serving", f"{row['serves_s']:.2f} s"],
        ["time until the snapshot is on its disk", f"{row['received_s']:.2f} s ({row['mb_per_s']:.0f} MB/s)"],
        ["time until it has caught up", f"{row['caught_up_s']:.2f} s"],
        ["longest write gap during the install", f"{row['gap_ms']:.0f} ms"],
        [f"longest write gap in the {BEFORE_S:g} s before", f"{row['gap_before_ms']:.0f} ms"],
        ["elections", f"{row['elections']}"],
        ["leader memory (before, peak)", f"{row['leader_before_mb']:.0f} MB, {row['leader_peak_mb']:.0f} MB"],
        ["follower memory (after, peak)", f"{row['follower_mb']:.0f} MB, {row['follower_peak_mb']:.0f} MB"],
    ]

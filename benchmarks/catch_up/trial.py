"""Measure one case on live servers, and print the result as JSON.

`matrix.py` runs this module in new network and PID namespaces, so the kernel kills the servers when it exits.
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benchmarks.catch_up import shaping
from benchmarks.catch_up.case import LOG, SNAPSHOT, Case
from benchmarks.catch_up.relay import DelayRelay
from benchmarks.catch_up.servers import SYSTEMS, status_of
from benchmarks.processes import cpu_s
from benchmarks.report import Row, say
from benchmarks.systems import START_TIMEOUT_S, BenchmarkError, wait_for
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import FAILURES

_WRITERS = 8
_POLL_S = 0.02
_STARTED_SHARE = 0.01  # The transfer has started once this share of the missing bytes has arrived.


class Trial:
    """A running cluster with one follower that falls behind. Methods raise BenchmarkError or ClusterError."""

    def __init__(self, case: Case, directory: Path) -> None:
        self._case = case
        self._servers = SYSTEMS[case.system]
        self._cluster = self._servers.create(directory / "cluster", case)
        self._nodes = list(self._cluster.nodes.values())
        self._relay = DelayRelay(self._nodes)
        self._cluster.start()
        leader = self._leader()
        self._follower = next(node for node in self._nodes if node is not leader)
        self._servers.prepare(self._cluster, self._follower, case)
        self._put(leader, "first")
        wait_for(lambda: self._servers.has_key(self._follower, "first") or None, "the first write to be replicated")

    def fall_behind(self) -> None:
        """Isolate the follower, and write the values that it misses."""
        case = self._case
        self._relay.isolate(self._follower)
        leader = self._leader()
        with ThreadPoolExecutor(_WRITERS) as pool:
            list(pool.map(lambda number: self._put(leader, f"bench/{number}", case.value(number)), range(case.writes)))
        if case.method == SNAPSHOT:
            for _ in range(status_of(leader)["applied_index"], case.snapshot_threshold + 1):
                self._put(leader, "padding")
            others = [node for node in self._nodes if node is not self._follower]
            wait_for(lambda: all(map(self._servers.has_compacted, others)) or None, "a snapshot")
        self._put(leader, "last")

    def catch_up(self) -> Row:
        """Reconnect the follower over the slow link, and measure until it has caught up or timed out."""
        case = self._case
        leader = self._leader()
        term = status_of(leader)["term"]
        shaping.limit_bandwidth(self._follower.plan.rpc_port, case.bytes_per_s)
        self._relay.heal(case.delay_s)
        started = wait_for(lambda: self._relay.connected_at.get(leader), "the follower to reconnect")
        cpu_before = self._cpu_s(leader)
        wait_s, time_s = self._watch(started)
        return {
            "time_s": time_s,
            "wait_s": wait_s,
            "cpu_s": {name: used - cpu_before[name] for name, used in self._cpu_s(leader).items()},
            "sent_bytes": shaping.sent_bytes(),
            "elections": max(status_of(node)["term"] for node in self._nodes) - term,
            "observed_method": SNAPSHOT if self._servers.has_installed_snapshot(self._follower) else LOG,
        }

    def _watch(self, started: float) -> tuple[float | None, float | None]:
        """Return the times until the transfer started and until the follower caught up. None means a timeout."""
        wait_s = None
        while (elapsed_s := time.monotonic() - started) < self._case.timeout_s:
            share = self._relay.delivered_bytes / self._case.missing_bytes
            if wait_s is None and share >= _STARTED_SHARE:
                wait_s = elapsed_s
            # Earlier queries would only use the follower's CPU, because no system compresses its peer traffic.
            if share >= 1 and self._servers.has_key(self._follower, "last"):
                return wait_s, time.monotonic() - started
            time.sleep(_POLL_S)
        return wait_s, None

    def _leader(self) -> ClusterNode:
        leader = self._cluster.await_leader(START_TIMEOUT_S)
        if leader is None:
            raise BenchmarkError("the cluster didn't elect a leader")
        return self._cluster.nodes[leader.name]

    def _put(self, node: ClusterNode, key: str, value: str = "-") -> None:
        """Write a key without retrying, because a duplicate entry would add to the missing bytes."""
        try:
            self._servers.put(node, key, value)
        except FAILURES as error:
            raise BenchmarkError(f"can't write {key}: {error}") from None

    def _cpu_s(self, leader: ClusterNode) -> dict[str, float]:
        return {
            "leader": _server_cpu_s(leader),
            "follower": _server_cpu_s(self._follower),
            "relay": time.process_time(),
        }


def _server_cpu_s(node: ClusterNode) -> float:
    process = node.process()
    assert process is not None
    return cpu_s(process.pid)


def main(case_json: str, directory: str) -> None:
    try:
        shaping.set_up_loopback()
        trial = Trial(Case(**json.loads(case_json)), Path(directory))
        trial.fall_behind()
        say(json.dumps(trial.catch_up()))
    except (BenchmarkError, ClusterError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(*sys.argv[1:])

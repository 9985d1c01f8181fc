"""The statuses, restarts, and relays of live servers."""

import time
from concurrent.futures import Future
from contextlib import closing
from threading import Lock
from types import SimpleNamespace

import pytest

from raftsim.agent.process import PAUSED, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.product_node import ProductNode
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.live_target import LiveTarget
from raftsim.scenario.live_runner import run_live
from tests.scenario.live.stub_programs import cluster_of, programs, scenario_on

__all__ = ["programs"]


def test_followers_are_repolled_after_a_leader_change() -> None:
    """The follower answered just before the election ended, and the leader just after it."""
    answers = {
        "n1": iter([{"ready": True, "term": 1}] * 3),
        "n2": iter([{"ready": False, "term": 1, "leader": leader} for leader in (None, "n1", "n1")]),
    }
    target = SimpleNamespace(_statuses={}, faults=SimpleNamespace(holds=[]))
    target._read_statuses = lambda: target._statuses.update({name: next(answers[name]) for name in answers})
    LiveTarget._poll(target)
    assert target._statuses["n2"]["leader"] == "n1"
    LiveTarget._poll(target)  # reads once, since the leader is known


@pytest.mark.parametrize(("state", "expected"), [(RUNNING, {"ready": True, "term": 1}), (PAUSED, None)])
def test_running_leader_is_not_lost_after_one_late_response(state, expected) -> None:
    leading = {"ready": True, "term": 1}
    answers = iter([None, leading, leading])
    target = SimpleNamespace(_statuses={"n1": leading}, faults=SimpleNamespace(holds=[]))
    target._cluster = SimpleNamespace(nodes={"n1": SimpleNamespace(state=lambda: state)})
    target._read_statuses = lambda: target._statuses.update(n1=next(answers))
    LiveTarget._poll(target)
    assert target._statuses["n1"] == expected


def test_discarded_statuses_are_polled_again() -> None:
    target = LiveTarget.__new__(LiveTarget)
    target._cluster = SimpleNamespace(nodes={"n1": None}, plan=SimpleNamespace(spec=SimpleNamespace(program="")))
    target._statuses = {"n1": {"commit_index": 9}}
    target._polled, target._poll_s, target._polling = time.monotonic(), 3600.0, Lock()
    target._poll = lambda: target._statuses.update(n1={"commit_index": 10})
    assert target.statuses()["n1"] == {"commit_index": 9}
    target.discard_statuses()
    assert target.statuses()["n1"] == {"commit_index": 10}


@pytest.mark.linux
def test_product_servers_restart_concurrently(programs, tmp_path, monkeypatch) -> None:
    cluster = cluster_of(programs / "etcd", tmp_path, nodes=3)
    calls = []
    for method in ("launch", "await_ready"):
        monkeypatch.setattr(ProductNode, method, lambda *_, method=method: calls.append(method))
    faults = LiveFaults(cluster, scenario_on(programs / "etcd"))
    with closing(LiveTarget(cluster, faults, 0, 1.0)) as target:
        target.restart(*cluster.nodes)
    assert calls == 3 * ["launch"] + 3 * ["await_ready"]


@pytest.mark.linux
@pytest.mark.parametrize(("stall_s", "is_mentioned"), [(0.01, False), (0.7, True)])
def test_failure_reports_a_relay_stall(programs, monkeypatch, stall_s, is_mentioned) -> None:
    def start(cluster):
        for node in cluster.nodes.values():
            node.log_path.touch()
        cluster.nodes["n1"].relay = SimpleNamespace(longest_stall_s=stall_s, effects={}, join=list, read_faults=list)

    monkeypatch.setattr(LocalCluster, "start", start)
    report = run_live(scenario_on(programs / "etcd", "{check: {leader: one}}"), 0, 1.0, print)
    assert report.verdict == "violated"
    assert ("relays stalled" in report.reason) == is_mentioned


class BusyRead(Future):
    """A status request that only completes if the caller blocks on it."""

    def result(self, _timeout=None):
        return {"ready": False, "applied_index": 10}


def test_slow_server_is_only_awaited_after_statuses_are_discarded() -> None:
    target = LiveTarget.__new__(LiveTarget)
    target._cluster = SimpleNamespace(nodes={"n1": SimpleNamespace(state=lambda: RUNNING)})
    target.faults = SimpleNamespace(fault_state=SimpleNamespace(desired={"n1": SimpleNamespace(apply_s=1)}), holds=[])
    target._polls = SimpleNamespace(submit=lambda *_: BusyRead())
    target._statuses = {"n1": {"ready": False, "applied_index": 9}}
    target._status_reads, target._polled, target._polling = {}, 0.0, Lock()
    target._poll()
    assert target._statuses["n1"]["applied_index"] == 9
    target.discard_statuses()
    target._poll()
    assert target._statuses["n1"]["applied_index"] == 10


def test_poll_does_not_wait_for_a_server_that_is_paused_during_the_read() -> None:
    node = SimpleNamespace(state=lambda: RUNNING)

    class StuckRead(Future):
        def result(self, timeout=None):
            assert timeout is not None, "the poll would block the thread that has to resume the server"
            node.state = lambda: PAUSED
            raise TimeoutError

    target = LiveTarget.__new__(LiveTarget)
    target._cluster = SimpleNamespace(nodes={"n1": node})
    target.faults = SimpleNamespace(fault_state=SimpleNamespace(desired={}), holds=[])
    target._polls = SimpleNamespace(submit=lambda *_: StuckRead())
    target._statuses, target._status_reads, target._polled = {"n1": {"ready": False}}, {}, 0.0
    target._poll()
    assert target._statuses == {"n1": None}


def test_wait_notices_a_quick_response_early_and_then_polls_less_often(monkeypatch) -> None:
    slept = []
    monkeypatch.setattr("raftsim.agent.process.time", SimpleNamespace(monotonic=lambda: 0, sleep=slept.append))
    assert LiveTarget.__new__(LiveTarget).wait(lambda: len(slept) == 7, 1)
    assert slept == [0.001, 0.002, 0.004, 0.008, 0.016, 0.02, 0.02]


@pytest.mark.live
@pytest.mark.parametrize("via", [None, "n1"])
def test_request_polls_the_statuses_once(raftsim_cluster, monkeypatch, via) -> None:
    target, polls = raftsim_cluster._target, []
    poll = target._poll
    monkeypatch.setattr(target, "_poll_s", 3600.0)
    monkeypatch.setattr(target, "_poll", lambda: polls.append(poll()))
    assert raftsim_cluster.write("a", "b", via=via).ok
    assert len(polls) == 1

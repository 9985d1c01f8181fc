"""The statuses of real servers."""

from __future__ import annotations

import time
from types import SimpleNamespace

from raftsim.scenario.live.live_target import LiveTarget


def test_followers_are_read_again_after_a_new_leader() -> None:
    """The follower answered just before the election ended, and the leader just after it."""
    answers = {
        "n1": iter([{"ready": True, "term": 1}] * 3),
        "n2": iter([{"ready": False, "term": 1, "leader": leader} for leader in (None, "n1", "n1")]),
    }
    target = SimpleNamespace(names=list(answers), _statuses={}, _status=lambda name: next(answers[name]))
    target._polls, target.faults = SimpleNamespace(map=map), SimpleNamespace(holds=[])
    LiveTarget._poll(target)
    assert target._statuses["n2"]["leader"] == "n1"
    LiveTarget._poll(target)  # reads once, since the leader is known


def test_discarded_statuses_are_polled_again() -> None:
    target = LiveTarget.__new__(LiveTarget)
    target._cluster = SimpleNamespace(nodes={"n1": None}, plan=SimpleNamespace(spec=SimpleNamespace(program="")))
    target._statuses = {"n1": {"commit_index": 9}}
    target._polled, target._poll_s = time.monotonic(), 3600.0
    target._poll = lambda: target._statuses.update(n1={"commit_index": 10})
    assert target.statuses()["n1"] == {"commit_index": 9}
    target.discard_statuses()
    assert target.statuses()["n1"] == {"commit_index": 10}

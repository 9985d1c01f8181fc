"""A leader's metrics show whether its main loop runs, and how quickly its followers respond."""

import pytest

from raftsim.products.hashicorp.raft_metrics import timings_in, with_main_loop_state
from raftsim.products.observation import Observation, RaftTimings


@pytest.mark.parametrize(
    ("counts", "is_active"),
    [
        ({}, None),
        ({"thread.main.saturation": 4}, None),
        ({"thread.main.saturation": 4, "leader.oldestLogAge": 1}, True),
        ({"leader.oldestLogAge": 1}, False),
        ({"replication.heartbeat": 13, "leader.lastContact": 10}, True),
        ({"replication.heartbeat": 13}, False),
        ({"leader.lastContact": 6, "apply": 8, "barrier": 1, "commitTime": 9}, True),
        ({"leader.lastContact": 6, "apply": 8, "barrier": 1, "commitTime": 8}, False),
    ],
)
def test_main_loop_state(counts: dict[str, int], is_active: bool | None) -> None:
    samples = [{"Name": f"nomad.raft.{name}", "Count": count} for name, count in counts.items()]
    assert with_main_loop_state(Observation(address=""), {"Samples": samples}).main_loop_active is is_active


def test_timings_are_read_by_label_or_by_name() -> None:
    samples = [
        {"Name": "consul.raft.replication.heartbeat", "Mean": 500, "Labels": {"peer_id": "a"}},
        {"Name": "consul.raft.replication.heartbeat.b.example", "Mean": 250},
        {"Name": "consul.raft.replication.heartbeat", "Mean": 1},
        {"Name": "consul.raft.replication.appendEntries.rpc", "Mean": 2000, "Labels": {"peer_id": "a"}},
        {"Name": "consul.raft.rpc.appendEntries.storeLogs", "Mean": 750},
    ]
    expected = RaftTimings(heartbeats_s={"a": 0.5, "b.example": 0.25}, appends_s={"a": 2.0}, log_write_s=0.75)
    assert timings_in({"Samples": samples}) == expected
    assert timings_in({}) is None


@pytest.mark.parametrize(
    ("appends_ms", "batches", "expected"),
    [
        pytest.param([1] * 100 + [800] * 2, [1, 1], {"a": 0.8}, id="slow disk"),
        pytest.param([1] * 99 + [2000], [10], {"a": 2.0}, id="one slow batch"),
        pytest.param([80] * 100, [1], {"a": 0.08}, id="long round trip"),
        pytest.param([80] * 99 + [520], [1] * 10, {"a": 0.124}, id="one outlier on a long link"),
        pytest.param([1] * 99 + [901], [5] * 100, {"a": 0.01}, id="one outlier under load"),
        pytest.param([1] * 100, [0], {}, id="no entries"),
    ],
)
def test_appends_with_entries_are_timed_separately(appends_ms, batches, expected):
    def metric(name, values):
        summary = {"Count": len(values), "Sum": sum(values), "Min": min(values), "Max": max(values)}
        return {"Name": f"vault.raft.replication.appendEntries.{name}.a", "Mean": sum(values) / len(values), **summary}

    metrics = {"Samples": [metric("rpc", appends_ms)], "Counters": [metric("logs", batches)]}
    assert timings_in(metrics).entry_appends_s == expected

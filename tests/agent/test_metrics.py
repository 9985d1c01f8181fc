"""Tests for a server's per-interval and total metrics."""

import gc
from typing import Any

import pytest

from raftsim.agent.metric_intervals import INTERVAL_S, Aggregate, Intervals
from raftsim.agent.metrics import COUNTERS, MAX_IN_FLIGHT, Metrics
from raftsim.agent.observers import combined
from raftsim.raft.log import COMMAND, NOOP, Entry
from raftsim.raft.output import Committed, RoleChanged, Write
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.trace.events import APPLY, COMMIT, ROLE, SYNCED, WRITE
from tests.http.fakes import ADDRESSES, status_of


class Clock:
    def __init__(self) -> None:
        self.time = 1000.0

    def __call__(self) -> float:
        return self.time


class MeteredServer:
    """A server's metrics, driven by events from the test."""

    def __init__(self) -> None:
        self.clock = Clock()
        self.used = 0.0  # processor time
        self.metrics = Metrics(clock=self.clock, wall=self.clock, cpu_clock=lambda: self.used)
        self.observe = combined(self.metrics.acts)

    def after(self, seconds: float, kind: str, subject: object) -> None:
        self.clock.time += seconds
        self.observe(kind, subject)

    def view(self, **status: Any) -> dict[str, Any]:
        return self.metrics.view({"why": {}, **status_of(**status)}, connections=2)


@pytest.fixture
def leader() -> MeteredServer:
    server = MeteredServer()
    server.observe(ROLE, RoleChanged(LEADER, 3, "a"))
    return server


def entries(*kinds: int) -> list[Entry]:
    return [Entry(3, kind, b"") if kind == COMMAND else Entry(3, kind) for kind in kinds]


def test_values_are_aggregated() -> None:
    values = Aggregate()
    for value in (1.0, 2.0, 6.0):
        values.add(value)
    view = values.view()
    assert view.pop("Stddev") == pytest.approx(2.6457513)
    assert view == {"Count": 3, "Max": 6.0, "Mean": 3.0, "Min": 1.0, "Rate": 0.9, "Sum": 9.0}


def test_single_value_has_no_deviation() -> None:
    values = Aggregate()
    values.add(0.1)
    assert values.view()["Stddev"] == 0.0


def test_last_complete_interval_is_reported_once_available() -> None:
    intervals = Intervals(1003.0)
    intervals.add("x", 1, 1004.0)
    began_s, values = intervals.latest(1009.0)
    assert (began_s, values["x"].sum) == (1000, 1)
    intervals.add("x", 5, 1010.0)
    began_s, values = intervals.latest(1019.0)
    assert (began_s, values["x"].sum) == (1000, 1)
    began_s, values = intervals.latest(1020.0)
    assert (began_s, values["x"].sum) == (1010, 5)


def test_idle_interval_is_empty_and_totals_are_kept() -> None:
    intervals = Intervals(1003.0)
    intervals.add("x", 1, 1004.0)
    began_s, values = intervals.latest(1004.0 + 2 * INTERVAL_S)
    assert (began_s, dict(values)) == (1010, {})
    intervals.add("x", 2.5, 1025.0)
    assert intervals.totals() == {"x": (2, 3.5)}


def test_leader_records_applies_and_sync_and_commit_latency(leader: MeteredServer) -> None:
    leader.after(0, WRITE, Write(1, None, 8, entries(NOOP, COMMAND, COMMAND)))
    leader.after(0.002, SYNCED, 1)
    leader.after(0.003, COMMIT, Committed(10, LEADER, 3))
    view = leader.view()
    assert view["counters"]["raft.apply"]["Sum"] == view["counted"]["raft.apply"] == 2
    assert view["samples"]["raft.leader.dispatchLog"]["Mean"] == pytest.approx(2)
    assert view["samples"]["raft.commitTime"]["Mean"] == pytest.approx(5)
    assert view["gauges"]["raft.leader.dispatchNumLogs"] == 3.0


def test_one_sync_or_commit_can_complete_several_writes(leader: MeteredServer) -> None:
    for seq, index in ((1, 8), (2, 9), (3, 10)):
        leader.after(0.001, WRITE, Write(seq, None, index, entries(COMMAND)))
    leader.after(0.001, SYNCED, 2)
    leader.after(0.001, COMMIT, Committed(9, LEADER, 3))
    samples = leader.view()["samples"]
    assert samples["raft.leader.dispatchLog"]["Count"] == samples["raft.commitTime"]["Count"] == 2
    assert samples["raft.commitTime"]["Max"] == pytest.approx(4)


def test_follower_records_only_store_logs_latency() -> None:
    server = MeteredServer()
    server.observe(ROLE, RoleChanged(FOLLOWER, 3, "b"))
    server.after(0, WRITE, Write(1, None, 8, entries(COMMAND)))
    server.after(0.002, SYNCED, 1)
    server.after(0, COMMIT, Committed(8, FOLLOWER, 3))
    view = server.view()
    assert view["counted"]["raft.apply"] == 0
    assert list(view["samples"]) == ["raft.rpc.appendEntries.storeLogs"]


def test_roles_are_counted_when_they_change() -> None:
    server = MeteredServer()
    for role in (FOLLOWER, FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER, FOLLOWER):
        server.observe(ROLE, RoleChanged(role, 3, None))
    assert server.view()["counted"] == {
        "raft.apply": 0,
        "raft.state.candidate": 1,
        "raft.state.follower": 2,
        "raft.state.leader": 1,
        "raft.transition.heartbeat_timeout": 1,
    }


def test_leader_reports_last_contact_with_its_voters(leader: MeteredServer) -> None:
    followers = [{"id": ADDRESSES[0], "last_contact_s": 0.05}, {"id": ADDRESSES[1], "last_contact_s": 9.0}]
    leader.metrics.collect(status_of(followers=followers))  # the second one is a non-voter
    assert leader.view()["samples"]["raft.leader.lastContact"]["Max"] == 50.0


def test_idle_server_has_counters_and_samples_in_every_interval() -> None:
    server = MeteredServer()
    for _ in range(3 * INTERVAL_S):
        server.clock.time += 1
        server.used += 0.25
        server.metrics.collect(status_of())
        view = server.view()
        assert view["samples"]["raft.thread.main.saturation"]["Max"] == 0.25
        assert set(view["counters"]) == set(COUNTERS)
    assert view["counters"]["raft.apply"] == dict.fromkeys(("Count", "Max", "Mean", "Min", "Rate", "Stddev", "Sum"), 0)


def test_gauges_are_read_on_request() -> None:
    gauges = MeteredServer().view(last_log_index=21, snapshot_index=4)["gauges"]
    assert (gauges["raft.lastIndex"], gauges["raft.appliedIndex"], gauges["state.snapshotIndex"]) == (21.0, 16.0, 4.0)
    assert (gauges["raft.peers"], gauges["nomad.agent.http.connections"]) == (2.0, 2.0)
    assert gauges["runtime.sys_bytes"] > 1 << 20
    gc.collect()
    assert MeteredServer().view()["gauges"]["runtime.total_gc_runs"] > gauges["runtime.total_gc_runs"]


def test_integers_are_reported_as_floats(leader: MeteredServer) -> None:
    counter = leader.view()["counters"]["raft.state.leader"]
    assert all(type(value) is float for name, value in counter.items() if name != "Count")


def test_only_the_leader_reports_autopilot_metrics() -> None:
    seen = {"healthy": False, "failure_tolerance": 2}
    gauges = MeteredServer().view(autopilot=seen)["gauges"]
    assert (gauges["nomad.autopilot.healthy"], gauges["nomad.autopilot.failure_tolerance"]) == (0.0, 2.0)
    assert not {name for name in MeteredServer().view(autopilot=None)["gauges"] if "autopilot" in name}


def test_in_flight_writes_are_bounded(leader: MeteredServer) -> None:
    for seq in range(2 * MAX_IN_FLIGHT):
        leader.after(0, WRITE, Write(seq, None, seq + 1, entries(COMMAND)))
    leader.after(0, SYNCED, 2 * MAX_IN_FLIGHT)
    view = leader.view()
    assert view["samples"]["raft.leader.dispatchLog"]["Count"] == MAX_IN_FLIGHT
    assert view["counted"]["raft.apply"] == 2 * MAX_IN_FLIGHT


def test_untracked_events_are_ignored(leader: MeteredServer) -> None:
    before = leader.view()["counted"]
    leader.observe(APPLY, (1, entries(COMMAND)[0]))
    assert leader.view()["counted"] == before
    assert set(before) == set(COUNTERS)


@pytest.mark.parametrize(
    ("samples", "mean", "deviation"), [((1.0, 2.0), 1.5, 0.5**0.5), ((0.7,) * 5, 0.7, 0), ((1, 1, 1, 5), 2, 2)]
)
def test_mean_and_sample_deviation(samples, mean, deviation) -> None:
    values = Aggregate()
    for value in samples:
        values.add(value)
    assert (values.view()["Mean"], values.view()["Stddev"]) == pytest.approx((mean, deviation), abs=1e-6)


@pytest.mark.parametrize(("now", "began_s", "names"), [(1025.0, 1010, ["x"]), (1035.0, 1020, []), (1005.0, 990, [])])
def test_values_are_reported_only_in_the_next_interval(now, began_s, names) -> None:
    intervals = Intervals(1013.0)
    intervals.add("x", 1, 1014.0)
    start, values = intervals.latest(now)
    assert (start, list(values)) == (began_s, names)


@pytest.mark.parametrize(("elapsed_s", "used_s", "total"), [(4, 1, (2, 0.5)), (2, 3, (2, 2.0)), (0, 1, None)])
def test_saturation_is_the_share_of_elapsed_time(leader: MeteredServer, elapsed_s, used_s, total) -> None:
    for _ in range(2):
        leader.clock.time += elapsed_s
        leader.used += used_s
        leader.metrics.collect(status_of(followers=[]))
    assert leader.view()["sampled"].get("raft.thread.main.saturation") == total


def test_commit_time_needs_the_whole_write_to_commit_under_one_leader(leader: MeteredServer) -> None:
    assert leader.view()["gauges"]["raft.leader.dispatchNumLogs"] == 0
    leader.observe(WRITE, Write(1, None, 7, entries(NOOP, NOOP, NOOP)))
    leader.observe(WRITE, Write(2, None))
    leader.observe(COMMIT, Committed(8, LEADER, 3))
    leader.observe(ROLE, RoleChanged(FOLLOWER, 4, "b"))
    leader.observe(COMMIT, Committed(9, FOLLOWER, 4))
    view = leader.view()
    assert view["sampled"] == {}
    assert view["counters"]["raft.apply"]["Count"] == 0
    assert view["gauges"]["raft.leader.dispatchNumLogs"] == 3


def test_transfers_and_a_slow_disk_have_gauges() -> None:
    transfers = [
        {"done_bytes": 100, "total_bytes": 400, "bytes_per_s": 50, "stalled": False},
        {"done_bytes": 0, "total_bytes": None, "bytes_per_s": 0, "stalled": True},
    ]
    names = [f"raft.transfers.{name}" for name in ("active", "stalled", "remaining_bytes", "bytes_per_second")]
    gauges = MeteredServer().view(why={"transfers": transfers, "slow_disk": {"stuck": True}})["gauges"]
    assert [gauges[name] for name in (*names, "disk.slow")] == [2, 1, 300, 50, 1]
    assert not any(MeteredServer().view()["gauges"][name] for name in (*names, "disk.slow"))

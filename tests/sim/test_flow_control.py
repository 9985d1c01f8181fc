"""Followers behind slow links: they catch up at the speed of the link, and the leader stays in office."""

from dataclasses import replace
from itertools import count

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.raft.messages import Append, Install
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel, size_of
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, TransferLeadership
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, settled
from raftsim.trace.events import SEND

MBIT = 125_000
BY_BOTH = pytest.mark.parametrize("snapshot", [True, False], ids=["snapshot", "log"])


class Lagging:
    """Three servers, one of which is stopped and lacks `values` writes."""

    def __init__(self, values, value_bytes, *, snapshot):
        settings = NodeSettings(snapshot_threshold_entries=values, trailing_entries=0) if snapshot else None
        self.world = world = World(3, seed=1, node_settings=settings)
        assert world.run_until(lambda: converged(world), 10)
        self.leader = world.leader()
        self.term = leading(world).term
        self.follower, self.other = (name for name in world.names if name != self.leader)
        self.missing_bytes = values * value_bytes
        world.stop(self.follower)
        world.run(2)
        for number in range(values):
            assert world.request(self.leader, put(f"v/{number}", "x" * value_bytes)).kind == OK
        world.run(2)
        self.sent = []
        world.listeners[SEND].append(self._record)

    def _record(self, event):
        if event.subject.dst == self.world.ids[self.follower]:
            self.sent.append(event.subject)

    def limit(self, mbit, round_trip_s=0.001, **changes):
        delay = Uniform(round_trip_s * 0.49, round_trip_s * 0.51)
        model = replace(NetworkModel(delay, fifo=True, bytes_per_s=mbit * MBIT, queue_bytes=64 << 20), **changes)
        for peer in (self.leader, self.other):
            self.world.link(peer, self.follower, model)
            self.world.link(self.follower, peer, model)

    def catches_up(self, within_s):
        if not self.world.is_up(self.follower):
            self.world.restart(self.follower)
        node = self.world.hosts[self.follower].node
        raft = leading(self.world)
        return self.world.run_until(lambda: node.applied_index >= raft.commit, within_s)

    def repeat(self, interval_s, request):
        numbers = count()

        def submit():
            self.world.submit(self.leader, request(next(numbers)))
            self.world.after(interval_s, submit)

        submit()

    @property
    def traffic(self):
        return sum(map(size_of, self.sent)) / self.missing_bytes

    @property
    def kept_leader(self):
        return self.world.leader() == self.leader and leading(self.world).term == self.term


@BY_BOTH
@pytest.mark.parametrize("round_trip_s", [0.001, 0.1])
@pytest.mark.parametrize(("mbit", "value_bytes"), [(0.2, 50_000), (1, 5_000), (20, 60_000)])
def test_follower_that_the_quorum_needs_catches_up_at_link_speed(snapshot, round_trip_s, mbit, value_bytes):
    cluster = Lagging(int(10 * mbit * MBIT / value_bytes), value_bytes, snapshot=snapshot)
    cluster.limit(mbit, round_trip_s)
    cluster.world.crash(cluster.other)
    assert cluster.catches_up(12)
    assert cluster.kept_leader
    assert cluster.traffic < 1.1
    assert any(isinstance(message, Install) for message in cluster.sent) == snapshot


@BY_BOTH
def test_queue_stays_under_half_a_second(snapshot):
    cluster = Lagging(250, 5_000, snapshot=snapshot)
    cluster.limit(1, queue_bytes=MBIT // 2)
    cluster.world.crash(cluster.other)
    assert cluster.catches_up(12)
    assert cluster.world.network.dropped["queue"] == 0


@BY_BOTH
def test_leader_survives_a_collapse_of_the_bandwidth(snapshot):
    cluster = Lagging(150, 50_000, snapshot=snapshot)
    cluster.limit(50, 0.05)
    cluster.world.crash(cluster.other)
    assert not cluster.catches_up(1)
    cluster.limit(1, 0.05)
    assert not cluster.catches_up(1)
    assert cluster.world.request(cluster.leader, get("absent"), within_s=0.5).kind == OK
    assert not cluster.catches_up(15)
    assert leading(cluster.world).progress[cluster.world.ids[cluster.follower]].window.inflight_bytes < 1.3 * MBIT
    assert cluster.catches_up(60)
    assert cluster.kept_leader
    assert cluster.traffic < 1.1


@BY_BOTH
def test_reads_do_not_fill_the_link_with_heartbeats(snapshot):
    cluster = Lagging(25, 10_000, snapshot=snapshot)
    cluster.limit(0.5)
    cluster.repeat(0.001, lambda _: get("absent"))
    assert cluster.catches_up(5)


@BY_BOTH
def test_messages_grow_on_a_distant_link_that_reorders_them(snapshot):
    cluster = Lagging(400, 5_000, snapshot=snapshot)
    cluster.limit(float("inf"), 0.1, fifo=False)
    assert cluster.catches_up(4)


def test_compaction_waits_for_the_entries_after_a_snapshot():
    cluster = Lagging(50, 20_000, snapshot=True)
    cluster.limit(1)
    cluster.repeat(0.1, lambda _: put("busy", "x" * 5_000))
    assert cluster.catches_up(20)
    assert len({message.meta for message in cluster.sent if isinstance(message, Install)}) == 1


def test_next_leader_continues_the_transfer():
    cluster = Lagging(100, 12_500, snapshot=True)
    world = cluster.world
    cluster.limit(1)
    assert not cluster.catches_up(7)
    assert world.request(cluster.leader, TransferLeadership(id=world.ids[cluster.other])).kind == OK
    assert world.run_until(lambda: settled(world), 1)
    assert cluster.catches_up(4)
    assert cluster.traffic < 1.15


def test_idle_link_needs_no_urgent_heartbeats():
    cluster = Lagging(1, 1, snapshot=False)
    cluster.limit(1)
    assert cluster.catches_up(1)
    cluster.sent.clear()
    cluster.world.run(5)
    assert {message.urgent for message in cluster.sent if isinstance(message, Append)} == {False}


def test_postponed_snapshot_is_taken_without_another_write():
    cluster = Lagging(50, 20_000, snapshot=True)
    raft = leading(cluster.world)
    sent_snapshot = raft.snapshot
    cluster.limit(1)
    assert not cluster.catches_up(1)
    for _ in range(60):
        cluster.world.request(cluster.leader, put("small", "x"))
    assert not cluster.catches_up(1)
    assert raft.snapshot == sent_snapshot
    assert cluster.world.run_until(lambda: raft.snapshot != sent_snapshot, 10)


def test_snapshot_that_is_saved_during_a_transfer_does_not_outdate_it():
    cluster = Lagging(20, 20_000, snapshot=True)
    world = cluster.world
    cluster.limit(1)
    world.hosts[cluster.leader].disk.model = DiskModel(save_min_s=1, save_max_s=1)
    for _ in range(20):  # This starts a snapshot that's only saved after the transfer has begun.
        world.request(cluster.leader, put("small", "x"))
    cluster.repeat(0.1, lambda _: put("small", "x"))
    assert cluster.catches_up(30)
    assert len({message.meta.index for message in cluster.sent if isinstance(message, Install)}) == 1


def test_follower_catches_up_if_its_link_is_faster_than_many_small_writes():
    cluster = Lagging(10, 60_000, snapshot=True)
    cluster.limit(1)
    cluster.repeat(0.02, lambda _: put("small", "x"))
    assert cluster.catches_up(15)
    assert cluster.traffic < 1.5


def test_window_recovers_after_the_latency_increases():
    cluster = Lagging(1000, 5_000, snapshot=False)
    cluster.limit(4)
    assert not cluster.catches_up(1)
    cluster.limit(4, 0.3)
    assert cluster.catches_up(15)


def test_short_outage_does_not_waste_a_transfer():
    cluster = Lagging(50, 20_000, snapshot=True)
    cluster.limit(1)
    cluster.repeat(0.1, lambda _: put("busy", "x" * 1_000))
    assert not cluster.catches_up(6)
    cluster.limit(1, loss=1.0)
    assert not cluster.catches_up(3)
    cluster.limit(1)
    assert cluster.catches_up(5)


def latencies(world, requests, interval_s):
    """Send the requests to the leader, and return their sorted latencies in virtual seconds."""
    assert world.run_until(lambda: converged(world), 20)
    results = []
    for request in requests:
        world.submit(
            world.leader(), request, lambda outcome, sent=world.now: results.append((world.now - sent, outcome.kind))
        )
        world.run(interval_s)
    world.run(5)
    assert [kind for _, kind in results] == [OK] * len(requests)
    return sorted(latency for latency, _ in results)


@pytest.mark.parametrize("sync_s", [(0.01, 0.3), (0.3, 0.35)])
def test_slow_disks_do_not_shrink_the_window(sync_s):
    world = World(3, seed=1, network=NetworkModel(fifo=True), disk=DiskModel(*sync_s))
    assert latencies(world, [put("k", "x" * 20_000)] * 400, 0.025)[200] < 1


def test_distant_link_delays_neither_frequent_reads_nor_repeated_bursts():
    world = World(3, seed=1, network=NetworkModel(Uniform(0.049, 0.051), fifo=True))
    assert latencies(world, [get("k")] * 1500, 0.00025)[-1] < 0.11
    slowest = [latencies(world, [put("k", "x" * 20_000)] * 50, 0)[-1] for _ in range(3)]
    assert slowest[-1] < 0.11


def test_follower_gets_snapshots_if_they_are_smaller_than_its_missing_entries():
    cluster = Lagging(10, 100, snapshot=True)
    assert cluster.catches_up(5)
    cluster.limit(1)
    cluster.repeat(0.02, lambda _: put("large", "x" * 5000))
    cluster.world.run(15)
    assert leading(cluster.world).commit - cluster.world.hosts[cluster.follower].node.applied_index < 200

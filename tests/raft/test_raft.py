"""Section 5.4 under random schedules: Election Safety, Leader Completeness, State Machine Safety, and durability.

Messages are lost, repeated and reordered, disks are slow, crashes keep a part of the writes, and timers fire at any
time. The clusters have three or four servers, with and without the additions of the dissertation.
"""

import pickle
from contextlib import suppress
from random import Random

import pytest

from raftsim.raft.errors import Busy, NotLeader
from raftsim.raft.log import Entry
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from tests.depth import scaled
from tests.raft.harness import PLAIN, Cluster

SMALL = Settings(max_append_entries=2, max_inflight_appends=2)


class Checker:
    """Checks the invariants after every event."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.leaders: dict[int, str] = {}
        self.committed: list[Entry] = []

    def check(self) -> None:
        for id, host in self.cluster.hosts.items():
            raft = host.raft
            if raft.role == LEADER:
                assert self.leaders.setdefault(raft.term, id) == id, "two leaders of one term"
                assert raft.commit <= len(host.disk.entries)
            mine = raft.log.slice(0, raft.commit)
            shared = min(len(mine), len(self.committed))
            assert mine[:shared] == self.committed[:shared], "a committed entry was replaced"
            self.committed += mine[shared:]
        for raft in (host.raft for host in self.cluster.hosts.values()):
            newest = max(self.leaders, default=0)
            if raft.role == LEADER and raft.term == newest:
                assert raft.log.slice(0, len(self.committed)) == self.committed, "a leader without a committed entry"
        durable = sum(
            host.disk.entries[: len(self.committed)] == self.committed for host in self.cluster.hosts.values()
        )
        assert 2 * durable > len(self.cluster.hosts), "committed, and not on the disks of a majority"


def take_step(cluster: Cluster, rng: Random, *, storm: bool) -> None:
    host = cluster[rng.choice(sorted(cluster.hosts))]
    step = rng.random()
    if step < (0.08 if storm else 0.01):
        host.time_out()
    elif step < (0.10 if storm else 0.015):
        host.restart(surviving_writes=rng.randint(0, 2))
    elif step < 0.12:
        host.wake()
        cluster.time.now += 0.02
    elif step < 0.20:
        with suppress(NotLeader, Busy):
            host.propose(b"%d" % rng.getrandbits(30))
    elif step < 0.45:
        if host.unsynced:
            host.sync_one()
    elif cluster.collect():
        # Mostly the newest, so that old messages arrive late.
        place = len(cluster.net) - 1 if rng.random() < 0.5 else rng.randrange(len(cluster.net))
        message = cluster.net[place]
        if rng.random() < 0.8:
            del cluster.net[place]
        if rng.random() < 0.9:
            cluster[message.dst].receive(message)
        del cluster.net[:-60]


def heal(cluster: Cluster) -> None:
    """Stop all faults, and check that the servers elect a leader and agree after some dozens of timeouts."""
    for host in cluster.hosts.values():
        host.slow_disk = False
        host.sync()
    for _ in range(100):
        min(cluster.hosts.values(), key=lambda host: host.raft.deadline).time_out()
        cluster.run()
    commits = {host.raft.commit for host in cluster.hosts.values()}
    assert commits == {host.raft.log.last_index for host in cluster.hosts.values()}
    assert len(commits) == 1


@pytest.mark.parametrize("settings", [PLAIN, SMALL], ids=["plain", "all"])
@pytest.mark.parametrize("servers", ["abc", "abcd"])
@pytest.mark.parametrize("seed", range(scaled(6)))
def test_committed_entries_survive_random_schedules(seed: int, servers: str, settings: Settings) -> None:
    rng = Random(seed)
    cluster = Cluster(*servers, settings=settings, slow_disk=True)
    checker = Checker(cluster)
    for number in range(4000):
        take_step(cluster, rng, storm=number // 100 % 3 == 0)
        checker.check()
    assert len({entry.term for entry in checker.committed}) >= 3, "too few leaders committed entries during the faults"
    heal(cluster)
    checker.check()
    assert checker.committed == cluster.raft("a").log.slice(0, cluster.raft("a").log.last_index)


def test_cluster_works_with_decoded_messages_and_large_terms() -> None:
    """Unlike in the other tests, equal IDs, terms, and indexes are distinct objects, as they are on a real network."""
    ids = ("n1", "n2", "n3")
    cluster = Cluster(*ids, logs=dict.fromkeys(ids, (1000,) * 300), term=1000)

    def heartbeats(leader: str) -> None:
        for _ in range(3):
            cluster[leader].time_out()
            for _ in range(20):
                cluster.net = pickle.loads(pickle.dumps(cluster.collect()))
                cluster.deliver()

    cluster.down = {"n3"}
    heartbeats("n1")
    cluster["n1"].propose(b"x")
    heartbeats("n1")
    cluster["n1"].snapshot()
    cluster["n1"].chunk_bytes = 1000
    cluster.down.clear()
    heartbeats("n1")
    cluster.raft("n1").transfer("n3", cluster.time.now)
    cluster["n1"].turn()
    heartbeats("n3")
    for host in cluster.hosts.values():
        assert (host.raft.leader, host.raft.term, host.raft.commit, host.state[-1]) == ("n3", 1002, 304, b"x")

"""Regression tests for known election bugs."""

import errno
from collections.abc import Callable
from contextlib import suppress
from random import Random
from unittest.mock import patch as temporarily

from raftsim.raft.config import of
from raftsim.raft.errors import Rejected
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, LEADER
from raftsim.raft.settings import Settings
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.segment import Segment
from tests.raft.harness import PLAIN, Cluster, Host, log_of
from tests.server.storage.helpers import CrashDisk, open_wal, reopened, vote


def test_b02_vote_is_atomic_across_power_loss() -> None:
    for surviving in range(3):
        disk = CrashDisk()
        wal = open_wal(disk)
        wal.append([vote(1, "a")])
        with temporarily.object(Segment, "append", fail_after(surviving)), suppress(StorageError):
            wal.append([vote(2, "b")])
        disk.crash(Random(0))
        assert reopened(disk)[0].hard in (HardState(1, "a"), HardState(2, "b"))


def fail_after(count: int) -> Callable[[Segment, bytes], None]:
    """Return a `Segment.append` that fails after `count` frames."""
    append, left = Segment.append, iter(range(count))

    def cut(segment: Segment, payload: bytes) -> None:
        if next(left, None) is None:
            raise OSError(errno.EIO, "power loss")
        append(segment, payload)

    return cut


def test_b03_duplicate_vote_is_counted_once() -> None:
    cluster = Cluster(*"abcde", settings=PLAIN)
    cluster["a"].time_out()
    cluster.deliver(lambda message: message.dst == "b")
    (grant,) = [message for message in cluster.collect() if isinstance(message, VoteReply)]
    cluster["a"].receive(grant, grant)
    assert cluster.raft("a").role == CANDIDATE


def test_b04_vote_from_previous_term_is_ignored() -> None:
    cluster = Cluster(*"abc", settings=PLAIN)
    cluster["a"].time_out()
    cluster.deliver(lambda message: message.dst == "b")
    (late,) = [message for message in cluster.collect() if isinstance(message, VoteReply)]
    cluster["a"].time_out()
    assert cluster.raft("a").term == 2
    cluster["a"].receive(late)
    assert cluster.raft("a").role == CANDIDATE


def test_b09_rejected_messages_do_not_reset_election_timer() -> None:
    host = Host("b", log_of(of("a", "b", "c"), 1, 1), hard=HardState(3), settings=PLAIN)
    deadline = host.raft.election_deadline
    host.time.now += 0.1
    host.receive(Append(2, "a", "b", 1, 0, [], 0, 0))  # an old term
    host.receive(Vote(4, "c", "b", 1, 0, pre=False, force=False))  # its log is shorter: refused
    assert host.raft.vote is None
    assert host.raft.election_deadline == deadline


def test_b12_server_with_longer_log_and_lower_term_is_elected() -> None:
    """c is down and b can never win, so a must learn b's term."""
    cluster = Cluster(*"abc", logs={"a": [1, 1], "b": [1], "c": [1]}, term=1)
    cluster.down.add("c")
    cluster.raft("b").set_hard(5, None)
    cluster["b"].turn()
    for _ in range(10):
        for id in "ab":
            cluster["a"].time.now += 1.0
            cluster[id].time_out()
            cluster.run()
            if cluster.raft("a").role == LEADER:
                return
    raise AssertionError("no leader was elected")


def test_b13_new_leader_is_elected_after_leader_crash() -> None:
    cluster = Cluster(*"abc")
    cluster.elect("a")
    cluster.down.add("a")
    for _ in range(10):
        for id in "bc":
            cluster[id].time_out()
            cluster.run()
            if LEADER in (cluster.raft("b").role, cluster.raft("c").role):
                return
    raise AssertionError("no leader was elected")


def test_b15_removed_server_cannot_raise_the_term() -> None:
    cluster = Cluster(*"abc")
    cluster.elect("a")
    cluster["b"].receive(Vote(9, "d", "b", 99, 9, pre=False, force=False))
    assert cluster.raft("b").term == cluster.raft("a").term


def test_b16_higher_term_deposes_leader_without_check_quorum() -> None:
    """Its heartbeats keep a server from electing another leader, so a higher term must depose it."""
    cluster = Cluster(*"abcde", settings=Settings(check_quorum=False))
    cluster.elect("a")
    last = cluster.raft("a").log.last_index
    cluster["a"].receive(Vote(9, "b", "a", last + 1, 8, pre=False, force=False))
    assert cluster.raft("a").role != LEADER


def test_b21_transfer_to_dead_server_times_out() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    cluster.down.add("b")
    leader.raft.transfer("b", leader.time.now)
    for _ in range(30):
        cluster.beat("a")
    try:
        leader.propose(b"x")
    except Rejected as rejected:
        raise AssertionError("proposals are still rejected") from rejected


def test_b72_candidate_syncs_before_requesting_votes() -> None:
    host = Host("a", log_of(of("a", "b", "c"), 1), settings=PLAIN, slow_disk=True)
    host.time_out()
    assert host.took(Vote) == []
    host.sync()
    assert len(host.took(Vote)) == 2

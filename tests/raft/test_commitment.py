"""Sections 5.3 and 5.4.2: when a leader commits entries, and that committed entries are never lost."""

import pytest

from raftsim.raft.config import of
from raftsim.raft.errors import Busy, NotLeader
from raftsim.raft.log import NOOP
from raftsim.raft.messages import Append, Vote, VoteReply
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, log_of, terms_of
from tests.raft.test_progress import leader_of_three, ok, to

# the opening of a term


def test_new_leader_appends_noop_entry() -> None:
    """Without one, entries of earlier terms would stay uncommitted until the next write of a client."""
    cluster = Cluster("a", "b", "c", logs={"a": [1, 1], "b": [1, 1], "c": [1, 1]}, term=1)
    leader = cluster.elect("a")
    assert leader.raft.log.slice(3, 4)[0].kind == NOOP
    assert (terms_of(leader.raft), leader.raft.commit) == ([0, 1, 1, 2], 4)


# When a leader commits entries and tells its followers, and how many uncommitted bytes it accepts.


@pytest.mark.parametrize("followers", ["b", "bc"])
def test_commit_index_never_exceeds_leaders_durable_index(followers: str) -> None:
    """If the leader counted its unsynced copy, it could commit an entry that is on only one follower's disk."""
    _, host = leader_of_three()
    host.slow_disk = True
    host.propose(b"x")
    host.receive(*(ok(3, id) for id in followers))
    assert (host.raft.commit, host.applied[-1].kind) == (2, NOOP)
    host.sync()
    assert (host.raft.commit, host.applied[-1].data) == (3, b"x")


def test_single_voter_applies_only_after_sync() -> None:
    """If it responded to the client before the write was durable, power loss could lose an acknowledged entry."""
    host = Host("a", log_of(of("a")))
    host.time_out()
    host.slow_disk = True
    host.propose(b"x")
    assert (host.raft.commit, len(host.applied)) == (2, 2)
    host.sync()
    assert [entry.data for entry in host.applied[2:]] == [b"x"]


def test_leader_replicates_in_parallel_with_its_sync() -> None:
    _, host = leader_of_three()
    host.slow_disk = True
    host.propose(b"x")
    assert to("b", host) == [(2, 1)]


def test_idle_leader_broadcasts_commit_index_after_commit_delay() -> None:
    cluster, host = leader_of_three()
    host.propose(b"x")
    before = host.raft.deadline
    host.receive(ok(3))
    assert host.raft.deadline == min(before, cluster.time.now + host.settings.commit_delay_s)
    host.take()
    host.time_out()
    assert {message.commit for message in host.took(Append)} == {3}


def test_proposals_are_rejected_above_uncommitted_limit() -> None:
    """Without a limit, the log of an isolated leader would grow until its memory is full."""
    _, host = leader_of_three(max_uncommitted_bytes=10)
    host.propose(b"12345", b"12345")
    with pytest.raises(Busy) as busy:
        host.raft.propose(b"1")
    assert busy.value.limit == "max_uncommitted_bytes"
    assert host.raft.log.last_index == 4
    host.receive(ok(3))
    assert host.propose(b"12345") == [5]
    with pytest.raises(Busy):
        host.raft.propose(b"1")


def test_inherited_entries_count_toward_uncommitted_limit() -> None:
    cluster = Cluster("a", "b", "c", logs={"a": [1, 1]}, term=1, settings=Settings(max_uncommitted_bytes=2000))
    cluster["a"].time_out()
    while cluster.raft("a").role != LEADER:
        cluster.deliver()
    assert cluster.raft("a").uncommitted_bytes == 1024 + 3 + 3
    cluster.run()
    assert (cluster.raft("a").commit, cluster.raft("a").uncommitted_bytes) == (4, 0)


def test_acknowledgment_from_earlier_term_does_not_commit() -> None:
    host = Cluster("a", "b", "c", term=1).elect("a")
    host.propose(b"x")
    host.receive(ok(3))
    assert (host.raft.term, host.raft.commit) == (2, 2)


def test_follower_rejects_proposal_with_leader_hint() -> None:
    cluster, _ = leader_of_three()
    with pytest.raises(NotLeader) as refusal:
        cluster.raft("b").propose(b"x")
    assert refusal.value.leader == "a"


# Figure 8, with the paper's indexes. The configuration is entry 1, and each leader's entry is the no-op that
# starts its term.


def figure_8() -> Cluster:
    """The state at (c): S1 leads term 4, and its entry of term 2 is on S1, S2 and S3, which is a majority."""
    one_at_a_time = Settings(pre_vote=False, stickiness=False, check_quorum=False, max_append_entries=1)
    cluster = Cluster("s1", "s2", "s3", "s4", "s5", settings=one_at_a_time, term=1)

    def elect(id: str, term: int, *voters: str) -> None:
        while cluster.raft(id).term < term:
            cluster.net.clear()
            cluster[id].time_out()
        cluster.deliver(lambda message: isinstance(message, Vote) and message.dst in voters)
        cluster.deliver(lambda message: isinstance(message, VoteReply))
        assert (cluster.raft(id).role, cluster.raft(id).term) == (LEADER, term)
        cluster.net = [message for message in cluster.collect() if isinstance(message, Append)]

    elect("s1", 2, "s2", "s3")  # (a) the entry of term 2 reaches s2 only
    cluster.deliver(lambda message: message.dst == "s2")
    elect("s5", 3, "s3", "s4")  # (b) s1 is down, and s5 appends an entry that reaches no other server
    cluster["s1"].restart()
    cluster.down = {"s5"}  # (c) s1 is back and resumes replication
    elect("s1", 4, "s2", "s3")
    while terms_of(cluster.raft("s3")) != [0, 2]:
        assert cluster.deliver(lambda message: message.dst in ("s1", "s3"))
    cluster["s1"].time_out()  # the reply to a heartbeat tells that s2 still has the entry of term 2
    cluster.deliver(lambda message: message.dst == "s2" and isinstance(message, Append) and not message.entries)
    return cluster


def test_figure_8_c_prior_term_entry_is_not_committed_by_counting_replicas() -> None:
    """The leader knows that three of five servers hold the entry of term 2. If it committed the entry, another leader
    could overwrite it, as in (d)."""
    cluster = figure_8()
    cluster.deliver(lambda message: message.dst == "s1")
    progress = cluster.raft("s1").progress
    assert [progress[id].match for id in ("s2", "s3")] == [2, 2]
    assert cluster.raft("s1").commit == 0


def test_figure_8_d_prior_term_entry_can_be_overwritten() -> None:
    cluster = figure_8()
    cluster.net.clear()
    cluster.down = {"s1"}
    s5 = cluster["s5"]
    s5.restart()
    while s5.raft.role != LEADER:
        s5.time_out()
        cluster.run()
    cluster.down.clear()
    for _ in range(3):
        cluster.beat("s5")
    for id in cluster.hosts:
        assert terms_of(cluster.raft(id)) == [0, 3, s5.raft.term], id
        assert [entry.term for entry in cluster[id].applied[:2]] == [0, 3], id


def test_figure_8_e_current_term_entry_commits_earlier_entries() -> None:
    cluster = figure_8()
    while cluster.deliver(lambda message: {message.src, message.dst} <= {"s1", "s2", "s3"}):
        pass
    assert terms_of(cluster.raft("s1")) == [0, 2, 4]
    assert cluster.raft("s1").commit == 3
    cluster.down = {"s1"}
    s5 = cluster["s5"]
    s5.restart()
    for _ in range(6):
        s5.time_out()
        cluster.run()
    assert s5.raft.role != LEADER

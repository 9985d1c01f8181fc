"""Tests for ReadIndex (paper section 8; dissertation 6.4). A round that starts after a read confirms it."""

import pytest

from raftsim.raft.config import of
from raftsim.raft.errors import NotLeader
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, log_of


def leading() -> tuple[Cluster, Host]:
    """Leader `a` with commit index 2. All its messages are lost from now on."""
    cluster = Cluster("a", "b", "c")
    host = cluster.elect("a")
    cluster.beat("a")
    host.reads.clear()
    cluster.down = {"b", "c"}
    return cluster, host


def reply(round: int, src: str = "b", *, index: int = 2, ok: bool = True) -> AppendReply:
    return AppendReply(1, src, "a", ok=ok, index=index, round=round)


def test_reply_from_earlier_round_does_not_confirm_read() -> None:
    """If a late reply confirmed a new read, a deposed leader could return an overwritten value."""
    _, host = leading()
    host.time_out()
    (before,) = {message.round for message in host.took(Append)}
    host.read(7)
    (after,) = {message.round for message in host.took(Append)}
    assert before < after
    for src in "bcbc":
        host.receive(reply(before, src))
    assert host.reads == []
    host.receive(reply(after))
    assert host.reads == [(7, 2)]


def test_reply_to_stale_term_append_does_not_confirm_read() -> None:
    """Round numbers restart in each term, so rejecting a late Append from term 1 must not confirm a term 3 round."""
    cluster, host = leading()
    cluster.down.clear()
    host.time_out()
    delayed = [message for message in host.took(Append) if message.dst == "b"]
    host.receive(AppendReply(2, "c", "a", ok=False, index=2))  # deposed by term 2, and elected again in term 3
    cluster.elect("a")
    assert (host.raft.term, host.raft.round) == (3, 0)
    cluster.run()
    cluster["b"].receive(*delayed)
    (stale,) = cluster["b"].took(AppendReply)
    cluster.down = {"b", "c"}
    while host.raft.round < stale.round - 1:
        host.time_out()
    host.read(7)
    host.take()
    host.receive(stale)
    assert host.reads == []


def test_rejected_append_confirms_read() -> None:
    _, host = leading()
    host.read(7)
    host.receive(reply(host.raft.round, ok=False, index=1))
    assert host.reads == [(7, 2)]


def test_duplicate_replies_do_not_form_read_quorum() -> None:
    cluster = Cluster("a", "b", "c", "d", "e")
    host = cluster.elect("a")
    cluster.beat("a")
    cluster.down = set("bcde")
    host.read(7)
    for _ in range(3):
        host.receive(reply(host.raft.round))
    assert host.reads == []
    host.receive(reply(host.raft.round, "c"))
    assert host.reads == [(7, 2)]


def test_new_leader_defers_reads_until_first_commit() -> None:
    """A new leader's commit index may be too low, so a read at it could miss a confirmed write."""
    cluster = Cluster("a", "b", "c")
    old = cluster.elect("a")
    old.propose(b"x")
    cluster.run()  # committed on a; b and c have not heard of it
    assert (old.raft.commit, cluster.raft("b").commit) == (3, 2)
    cluster.down = {"a"}
    host = cluster["b"]
    host.time_out()
    while host.raft.role != LEADER:
        assert cluster.deliver()
    host.read(7)
    (round,) = {message.round for message in host.took(Append) if message.round}
    host.receive(AppendReply(host.raft.term, "c", "b", ok=False, index=3, round=round))
    assert host.raft.commit == 2
    assert host.reads == [(7, 4)]  # answered when entry 4, the first of the term, is applied


def test_reads_in_one_turn_share_a_round() -> None:
    _, host = leading()
    before = host.raft.round
    host.read(1, 2, 3)
    appends = host.took(Append)
    assert {message.round for message in appends} == {before + 1}
    assert len(appends) == 2
    host.receive(reply(before + 1))
    assert host.reads == [(1, 2), (2, 2), (3, 2)]


def test_later_round_confirms_earlier_reads() -> None:
    _, host = leading()
    for id in (1, 2, 3):
        host.read(id)
    host.receive(reply(host.raft.round - 1))
    assert [id for id, _ in host.reads] == [1, 2]
    host.receive(reply(host.raft.round, "c"))
    assert [id for id, _ in host.reads] == [1, 2, 3]


def test_step_down_drops_pending_reads() -> None:
    """If a read were kept, the first round of the next leadership would confirm it with an old index."""
    cluster, host = leading()
    host.read(7)
    host.raft.read(8)
    host.receive(AppendReply(2, "b", "a", ok=False, index=2))
    assert (host.raft.role, host.reads) == (FOLLOWER, [])
    host.take()
    cluster.down.clear()
    cluster.elect("a")
    cluster.beat("a")
    assert host.reads == []


def test_step_down_drops_read_confirmed_in_same_turn() -> None:
    _, host = leading()
    host.read(7)
    host.receive(reply(host.raft.round), AppendReply(2, "c", "a", ok=False, index=2))
    assert host.reads == []


def test_single_voter_confirms_read_immediately() -> None:
    host = Host("a", log_of(of("a")))
    host.time_out()
    host.read(7)
    assert host.reads == [(7, 2)]


def test_single_voter_defers_reads_until_first_commit() -> None:
    host = Host("a", log_of(of("a")), slow_disk=True, settings=Settings(pre_vote=False))
    host.time_out()
    host.sync_one()  # its vote, not the entry of its term
    assert (host.raft.role, host.raft.commit) == (LEADER, 0)
    host.read(7)
    assert host.reads == [(7, 2)]
    assert host.applied == []


def test_follower_rejects_read_with_leader_hint() -> None:
    cluster, _ = leading()
    with pytest.raises(NotLeader) as refusal:
        cluster.raft("b").read(7)
    assert refusal.value.leader == "a"


def test_late_reply_dates_last_contact_to_within_a_second() -> None:
    """The last contact must never be later than the start of the round that the follower replied to."""
    _, host = leading()
    start_times = {}
    for _ in range(60):
        host.time.now += 0.15
        host.wake()
        start_times[host.raft.round] = host.time.now
        host.receive(reply(host.raft.round, "c"))
    for round, start_time in start_times.items():
        host.receive(reply(round))
        is_recent = host.time.now - start_time < host.settings.election_timeout_max_s
        assert 0 <= start_time - host.raft.progress["b"].contact <= (0 if is_recent else 1)
        assert host.raft.progress["b"].contact_error_s == (0 if is_recent else 1)


def test_reordered_reply_does_not_move_last_contact_backward() -> None:
    _, host = leading()
    host.time_out()
    host.time_out()
    host.receive(reply(host.raft.round), reply(host.raft.round - 1))
    assert host.raft.progress["b"].contact == host.time.now

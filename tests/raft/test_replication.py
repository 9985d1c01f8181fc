"""Tests for how a follower accepts and replies to Appends (paper 5.3). See test_progress.py for the leader's side."""

from collections.abc import Sequence
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.config import of
from raftsim.raft.errors import Diverged, EntriesLost, ProtocolViolation
from raftsim.raft.log import Entry, HardState, Restored
from raftsim.raft.messages import Append, AppendReply, Message, Vote
from raftsim.raft.raft import Raft
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, command, log_of, terms_of

THREE = of("a", "b", "c")


def follower(*terms: int, hard: HardState | None = None, slow_disk: bool = False) -> Host:
    """Set up `b` with a log that has these terms, starting at index 2."""
    return Host("b", log_of(THREE, *terms), hard=hard, slow_disk=slow_disk)


def append(term: int, prev: int, prev_term: int, *terms: int, commit: int = 0) -> Append:
    """Build an Append from `a`. `terms` are the terms of the entries after `prev`."""
    entries = [command(each, index) for index, each in enumerate(terms, prev + 1)]
    return Append(term, "a", "b", prev, prev_term, entries, commit, 1)


# Figure 7

FIGURE_7 = {  # the logs of the paper, with a configuration before each at index 1
    "a": [1, 1, 1, 4, 4, 5, 5, 6, 6],
    "b": [1, 1, 1, 4],
    "c": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    "d": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    "e": [1, 1, 1, 4, 4, 4, 4],
    "f": [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    "leader": [1, 1, 1, 4, 4, 5, 5, 6, 6, 6],
}


def test_figure_7_every_follower_converges_on_the_leaders_log() -> None:
    cluster = Cluster(*FIGURE_7, logs=FIGURE_7, term=7)
    leader = cluster.elect("leader")
    cluster.beat("leader")
    assert leader.raft.term == 8
    assert terms_of(leader.raft) == [0, *FIGURE_7["leader"], 8]
    for id in FIGURE_7:
        assert cluster.raft(id).log.slice(0, 99) == leader.raft.log.slice(0, 99), id
        assert cluster[id].disk.entries == leader.disk.entries, id
        assert cluster.raft(id).commit == leader.raft.commit == 12


FIGURE_7_ANSWERS = [  # to the leader's first Append (prev: index 11, term 6): (ok, hint index, hint term)
    ("a", (False, 10, 6)),
    ("b", (False, 5, 4)),
    ("c", (True, 0, 0)),
    ("d", (True, 0, 0)),
    ("e", (False, 8, 4)),
    ("f", (False, 11, 3)),
]


@pytest.mark.parametrize(("id", "answer"), FIGURE_7_ANSWERS)
def test_figure_7_first_reply_from_each_follower(id: str, answer: tuple[bool, int, int]) -> None:
    host = Host("b", log_of(THREE, *FIGURE_7[id]), hard=HardState(7))
    host.receive(append(8, 11, 6, 8))
    reply = host.only(AppendReply)
    assert (reply.ok, reply.hint_index, reply.hint_term) == answer
    assert reply.index == (12 if reply.ok else 11)


APPENDS = [  # log 0 1 1 2 2 in term 2: (prev, prev term, new terms) -> (ok, index of the reply, log after)
    ((5, 2), [], (True, 5, [0, 1, 1, 2, 2])),
    ((5, 2), [3], (True, 6, [0, 1, 1, 2, 2, 3])),
    ((4, 2), [2], (True, 5, [0, 1, 1, 2, 2])),
    ((3, 1), [3], (True, 4, [0, 1, 1, 3])),
    ((3, 1), [2, 3], (True, 5, [0, 1, 1, 2, 3])),
    ((3, 1), [], (True, 3, [0, 1, 1, 2, 2])),
    ((1, 0), [1], (True, 2, [0, 1, 1, 2, 2])),
    ((6, 2), [3], (False, 6, [0, 1, 1, 2, 2])),
    ((5, 3), [3], (False, 5, [0, 1, 1, 2, 2])),
    ((3, 2), [3], (False, 3, [0, 1, 1, 2, 2])),
]


@pytest.mark.parametrize(("prev", "new", "answer"), APPENDS)
def test_append_table(prev: tuple[int, int], new: Sequence[int], answer: tuple[bool, int, list[int]]) -> None:
    host = follower(1, 1, 2, 2, hard=HardState(2))
    host.receive(append(3, *prev, *new))
    reply = host.only(AppendReply)
    assert (reply.ok, reply.index, terms_of(host.raft)) == answer
    assert (reply.term, reply.round) == (3, 1)
    assert [entry.term for entry in host.disk.entries] == answer[2]


# late, repeated, out of order


def test_delayed_append_never_truncates_newer_entries() -> None:
    """If a follower always truncated after prev, a delayed Append could remove acknowledged, committed entries."""
    host = follower()
    host.receive(append(1, 1, 0, 1, 1))
    host.receive(append(1, 1, 0, 1))
    assert terms_of(host.raft) == [0, 1, 1]
    host.receive(append(1, 1, 0))
    assert terms_of(host.raft) == [0, 1, 1]
    assert [reply.index for reply in host.took(AppendReply)] == [3, 2, 1]


appends = st.tuples(st.integers(1, 8), st.integers(0, 4), st.integers(0, 9))


@given(st.lists(appends, min_size=10, max_size=30), st.sampled_from([[], [1], [1, 1, 2], [1, 2, 2, 2, 2, 2, 2, 2, 2]]))
def test_follower_converges_regardless_of_append_order(order: list[tuple[int, int, int]], start: list[int]) -> None:
    """A leader's Appends can be reordered or duplicated. Acknowledged entries are never lost or changed."""
    leader = log_of(THREE, 1, 1, 3, 3, 3, 4, 4)
    host, acknowledged = follower(*start, hard=HardState(4)), 0
    for prev, count, commit in order:
        entries = leader[prev : prev + count]
        host.receive(Append(5, "a", "b", prev, leader[prev - 1].term, entries, commit, 1))
        reply = host.only(AppendReply)
        if reply.ok:
            assert reply.index == prev + len(entries) or reply.index == host.raft.commit
            acknowledged = max(acknowledged, reply.index)
        assert host.disk.entries[:acknowledged] == leader[:acknowledged]
        assert host.raft.commit <= acknowledged
        assert host.applied == leader[: host.raft.commit]
    host.receive(Append(5, "a", "b", 1, 0, leader[1:], len(leader), 1))
    assert host.disk.entries == host.applied == leader


def test_committed_entries_are_not_compared_again() -> None:
    """If an old Append starts before the commit index, the follower only compares the entries after that index."""
    host = follower()
    host.receive(append(1, 1, 0, 1, 1, commit=3))
    host.receive(append(1, 1, 0, 1, 1, 1))
    host.receive(append(1, 1, 0, 1))
    assert terms_of(host.raft) == [0, 1, 1, 1]
    assert [reply.index for reply in host.took(AppendReply)] == [3, 4, 2]


# commitment


def test_a_follower_commits_only_what_was_verified() -> None:
    """If it committed up to its last index, it could apply entries left over from a former leader."""
    host = follower(1, 1, 1, hard=HardState(1))  # no other server has its entries 3 and 4
    host.receive(append(2, 2, 1, commit=4))
    assert host.raft.commit == 2
    host.receive(append(2, 2, 1, 2, commit=4))
    assert (host.raft.commit, terms_of(host.raft)) == (3, [0, 1, 2])
    host.receive(append(2, 3, 2, commit=2))
    assert host.raft.commit == 3


def test_acknowledgment_reports_the_matched_index_not_the_last_index() -> None:
    """If it acknowledged its last index, entries that the leader doesn't have would count toward a majority."""
    host = follower(1, 1, 1, hard=HardState(1))
    host.receive(append(2, 2, 1))
    assert host.only(AppendReply).index == 2


def test_acknowledgment_waits_for_the_disk() -> None:
    """If it were sent earlier, a majority could acknowledge an entry and then lose it in a power loss."""
    host = follower(slow_disk=True)
    host.receive(append(1, 1, 0, 1))
    assert host.take() == []
    host.sync()
    assert host.only(AppendReply).index == 2
    assert len(host.disk.entries) == 2


def test_entries_are_applied_once_and_in_order() -> None:
    host = follower()
    host.receive(append(1, 1, 0, 1, 1, 1, commit=2), append(1, 4, 1, 1, commit=4))
    host.receive(append(1, 4, 1, 1, commit=5))
    assert host.applied == host.raft.log.slice(0, 5)


# messages that no correct peer sends

HOSTILE: list[Message] = [
    Append(1, "a", "x", 1, 0),  # for another server
    Append(1, "b", "b", 1, 0),  # from the receiver itself
    append(2, 1, 0, 3),  # an entry of a later term than its leader's
    append(2, 1, 0, 2, 1),  # terms fall
    append(2, 2, 1, 0),  # the term is lower than the previous entry's
    Append(1, "c", "a", 1, 0),
]


@pytest.mark.parametrize("message", HOSTILE)
def test_invalid_message_is_a_violation_and_leaves_the_log_unchanged(message: Message) -> None:
    host = follower(1, hard=HardState(1))
    with pytest.raises(ProtocolViolation):
        host.receive(message)
    host.turn()
    assert (terms_of(host.raft), host.raft.role, host.took(AppendReply)) == ([0, 1], FOLLOWER, [])


@pytest.mark.parametrize(
    "message",
    [
        append(5, 4, 2),
        append(5, 4, 4),
        append(5, 3, 1),
        append(5, 2, 1, 2, 4, 4),
        append(5, 1, 0, 1, 1),
        append(5, 3, 2, 4, 4),
    ],
)
def test_conflict_with_committed_entry_stops_the_follower(message: Append) -> None:
    host = follower()
    host.receive(append(3, 1, 0, 1, 2, 3, commit=4))
    with pytest.raises(Diverged):
        host.receive(message)
    assert (host.raft.term, terms_of(host.raft)) == (3, [0, 1, 2, 3])


def test_compacted_entry_conflicts_only_with_a_term_above_the_snapshots() -> None:
    host = follower()
    host.receive(append(3, 1, 0, 1, 2, 3, commit=4))
    host.snapshot()
    host.receive(append(5, 3, 2), append(5, 3, 3))
    with pytest.raises(Diverged):
        host.receive(append(5, 3, 4))


def test_data_loss_notice_stops_only_the_incarnation_that_lost_entries() -> None:
    raft = Raft("b", Restored(incarnation=7), Settings(), Random(0), 0.0)
    for other in (None, 0, 8):
        raft.receive(Append(1, "a", "b", 5, 1, lost_by=other), 0.0)
    with pytest.raises(EntriesLost):
        raft.receive(Append(1, "a", "b", 5, 1, lost_by=7), 0.0)


def test_rejection_of_stale_append_has_no_index_or_round() -> None:
    host = follower(hard=HardState(5))
    host.receive(append(3, 1, 0))
    assert host.take() == [AppendReply(5, "b", "a", ok=False, index=0, round=0)]


def test_second_leader_in_the_same_term_is_a_violation() -> None:
    leader = Cluster("a", "b", "c").elect("a")
    with pytest.raises(ProtocolViolation, match="leader in term 1"):
        leader.receive(Append(1, "b", "a", 1, 0))
    assert leader.raft.role == LEADER


@pytest.mark.parametrize(
    "reply",
    [
        AppendReply(1, "b", "a", ok=True, index=99),
        AppendReply(1, "b", "a", ok=True, index=2, round=99),
        AppendReply(1, "b", "a", ok=False, index=2, round=-1),
    ],
)
def test_unsolicited_reply_is_a_violation(reply: AppendReply) -> None:
    leader = Cluster("a", "b", "c").elect("a")
    match = leader.raft.progress["b"].match
    with pytest.raises(ProtocolViolation):
        leader.receive(reply)
    assert (leader.raft.role, leader.raft.progress["b"].match) == (LEADER, match)


def test_entries_are_shared_but_never_changed() -> None:
    leader = Cluster("a", "b", "c").elect("a")
    leader.propose(b"x")
    message = leader.took(Append)[0]
    before = [Entry(entry.term, entry.kind, entry.data) for entry in message.entries]
    leader.propose(b"y")
    assert message.entries == before


# Section 5.3: the writes of a server, and which entries are durable when a write ends.


def test_appends_in_one_turn_share_a_write() -> None:
    host = follower(1, 1, 1, hard=HardState(1), slow_disk=True)
    host.receive(append(2, 3, 1, 2), append(2, 4, 2, 2), append(2, 5, 2, 2))
    (write,) = host.unsynced
    assert (write.first_index, [entry.term for entry in write.entries], write.hard) == (4, [2, 2, 2], HardState(2))


def test_two_truncations_in_a_turn_write_the_final_log() -> None:
    host = follower(1, 1, 1, hard=HardState(1), slow_disk=True)
    host.receive(append(2, 3, 1, 2), Append(3, "c", "b", 2, 1, [command(3, 3)], 0, 1))
    (write,) = host.unsynced
    assert (write.first_index, [entry.term for entry in write.entries]) == (3, [3])
    host.sync()
    assert [entry.term for entry in host.disk.entries] == terms_of(host.raft) == [0, 1, 3]


def test_late_write_never_marks_a_replaced_entry_as_durable() -> None:
    """Entry 2 in term 2 replaces entry 2 in term 1, which is still being written.

    Completing the first write must not mark the new entry as durable.
    """
    cluster = Cluster("a", "b", "c", settings=Settings(pre_vote=False, stickiness=False), slow_disk=True)
    host = cluster["b"]
    host.receive(append(1, 1, 0, 1, 1))  # write 1: entries 2 and 3 of term 1
    host.receive(Append(2, "c", "b", 1, 0, [command(2, 2), command(2, 3)], 0, 1))  # write 2: the same indexes
    host.sync_one()
    assert host.raft.durable.index == 1
    assert [message.term for message in host.took(AppendReply)] == [1]  # to the old leader only
    host.sync_one()
    assert host.raft.durable.index == 3


def test_a_leader_does_not_count_a_late_write_of_an_earlier_term() -> None:
    """The leader's own copy is likewise only durable once this term's write completes, not an earlier one."""
    host = Host("a", log_of(THREE), settings=Settings(pre_vote=False, check_quorum=False), slow_disk=True)
    host.receive(Append(1, "b", "a", 1, 0, [command(1, 2), command(1, 3)], 0, 1))
    host.receive(Append(2, "b", "a", 1, 0, [command(2, 2)], 0, 1))
    host.time_out()
    host.sync_one()
    assert (host.raft.durable.index, host.took(Vote)) == (1, [])
    host.sync()
    assert (host.raft.durable.index, len(host.took(Vote))) == (2, 2)

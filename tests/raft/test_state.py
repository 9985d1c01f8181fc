"""Dissertation 3.8, persisted state and restarts: a server keeps its term, vote and log, and nothing else."""

from collections.abc import Callable
from dataclasses import FrozenInstanceError, fields
from typing import Any

import pytest

from raftsim.raft.config import Config, of
from raftsim.raft.end_of_turn import has_output
from raftsim.raft.errors import NotLeader
from raftsim.raft.log import HardState, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from tests.raft.harness import PLAIN, Cluster, Host, command, log_of, terms_of
from tests.raft.members import ANY_ROUND, remove

THREE = of("a", "b", "c")


def following() -> Host:
    host = Host("a", log_of(THREE, 1, 1), hard=HardState(1))
    host.receive(Append(2, "b", "a", 3, 1, [command(2, 4)], 4, 0))
    return host


def pre_candidate() -> Host:
    host = following()
    host.time_out()
    return host


def candidate() -> Host:
    host = Host("a", log_of(THREE, 1, 1), hard=HardState(1), settings=PLAIN)
    host.time_out()
    return host


def leading() -> Host:
    host = candidate()
    host.receive(VoteReply(2, "b", "a", granted=True))
    host.receive(AppendReply(2, "b", "a", ok=True, index=4))
    return host


LIVES = [  # role in term 2 -> vote in term 2
    (following, FOLLOWER, None),
    (candidate, CANDIDATE, "a"),
    (leading, LEADER, "a"),
]


@pytest.mark.parametrize(("live", "role", "vote"), LIVES)
def test_restart_keeps_only_term_vote_and_log(live: Callable[[], Host], role: str, vote: str | None) -> None:
    host = live()
    terms = terms_of(host.raft)
    assert (host.raft.role, host.raft.term, host.raft.vote) == (role, 2, vote)
    host.restart()
    raft = host.raft
    assert (raft.term, raft.vote, terms_of(raft)) == (2, vote, terms)
    assert (raft.role, raft.leader, raft.commit, raft.progress, raft.votes) == (FOLLOWER, None, 0, {}, {})
    assert host.applied == []


def test_pre_vote_is_not_persisted() -> None:
    host = pre_candidate()
    assert host.raft.role == PRE_CANDIDATE
    host.restart()
    assert (host.raft.term, host.raft.vote, host.raft.role) == (2, None, FOLLOWER)


def test_leader_restarts_as_follower() -> None:
    host = leading()
    host.restart()
    with pytest.raises(NotLeader):
        host.propose(b"x")
    host.receive(VoteReply(2, "c", "a", granted=True), AppendReply(2, "c", "a", ok=True, index=4))
    assert (host.raft.role, host.raft.commit) == (FOLLOWER, 0)


SECOND_VOTES = [  # vote before the restart, candidate after it -> granted
    ("b", "b", False),  # The voter no longer knows which of b's disks has its vote.
    ("b", "c", False),
    (None, "c", True),
]


@pytest.mark.parametrize(("voted", "asks", "granted"), SECOND_VOTES)
def test_one_vote_per_term_across_restart(voted: str | None, asks: str, granted: bool) -> None:
    host = Host("a", log_of(THREE, 1), hard=HardState(2), settings=PLAIN)
    if voted is not None:
        host.receive(Vote(2, voted, "a", 2, 1))
        assert host.only(VoteReply).granted
    host.restart()
    host.receive(Vote(2, asks, "a", 2, 1))
    assert host.only(VoteReply).granted is granted


SURVIVING = [(0, 1, None, [0, 1]), (1, 2, None, [0, 1, 2]), (2, 3, "c", [0, 1, 2])]  # writes -> term, vote and log


@pytest.mark.parametrize(("writes", "term", "vote", "terms"), SURVIVING)
def test_crash_loses_only_a_suffix_of_unsynced_writes(
    writes: int, term: int, vote: str | None, terms: list[int]
) -> None:
    """No other server has heard of the lost writes: messages that depend on them wait until they are durable."""
    host = Host("a", log_of(THREE, 1), hard=HardState(1), settings=PLAIN, slow_disk=True)
    host.receive(Append(2, "b", "a", 2, 1, [command(2, 3)], 0, 0))
    host.receive(Vote(3, "c", "a", 3, 2))
    assert host.take() == []
    host.restart(surviving_writes=writes)
    assert (host.raft.term, host.raft.vote, terms_of(host.raft)) == (term, vote, terms)


@pytest.mark.parametrize("snapshot", [False, True])
def test_state_machine_is_rebuilt_after_restart(snapshot: bool) -> None:
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    leader.propose(b"x", b"y")
    cluster.run()
    cluster.beat("a")
    follower = cluster["b"]
    if snapshot:
        follower.snapshot()
    assert follower.state == [b"x", b"y"]
    follower.restart()
    follower.turn()
    assert (follower.raft.commit, follower.state) == ((4, [b"x", b"y"]) if snapshot else (0, []))
    leader.propose(b"z")
    cluster.run()
    cluster.beat("a")
    assert follower.state == leader.state == [b"x", b"y", b"z"]


@pytest.mark.parametrize("role", [following, pre_candidate, candidate])
def test_only_the_leader_accepts_requests(role: Callable[[], Host]) -> None:
    raft = role().raft
    assert not raft.ready
    assert not raft.open_to_change
    with pytest.raises(NotLeader):
        raft.propose(b"x")
    with pytest.raises(NotLeader):
        raft.read(7)
    with pytest.raises(NotLeader):
        raft.transfer("b", 1.0)
    with pytest.raises(NotLeader):
        raft.change([remove("b")], 1.0, ANY_ROUND)


def test_empty_server_has_no_configuration_or_output() -> None:
    raft = Host("a", []).raft
    assert (raft.config_index, raft.config, raft.uncommitted_bytes) == (0, Config(), 0)
    assert not has_output(raft)


@pytest.mark.parametrize(("term", "vote"), [(1, "a"), (2, "b"), (2, None)])
def test_term_cannot_decrease_and_vote_cannot_change(term: int, vote: str | None) -> None:
    with pytest.raises(AssertionError):
        candidate().raft.set_hard(term, vote)


@pytest.mark.parametrize("index", [3, 4, 6])
def test_append_cannot_replace_committed_entries_or_leave_a_gap(index: int) -> None:
    with pytest.raises(AssertionError):
        following().raft.append(index, [command(2, index)])


@pytest.mark.parametrize("index", [3, 5])
def test_commit_index_cannot_decrease_or_pass_the_log(index: int) -> None:
    with pytest.raises(AssertionError):
        following().raft.commit_to(index)


@pytest.mark.parametrize(
    "value", [THREE, THREE.servers[0], remove("a"), HardState(), SnapshotMeta(1, 0, THREE, 1), PLAIN]
)
def test_shared_values_are_immutable(value: Any) -> None:
    """Simulated servers and their disks share these objects without copying them."""
    with pytest.raises(FrozenInstanceError):
        setattr(value, fields(value)[0].name, None)

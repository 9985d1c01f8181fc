"""Writes in flight: what is durable, and what a server does when its disk stalls."""

import pytest

from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.pending_writes import Durable
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host
from tests.raft.members import settled

SETTINGS = Settings()
H0, H1, H2 = HardState(0), HardState(1), HardState(2, "b")

Step = tuple[str, int] | tuple[str, int, HardState]

STEPS = [  # calls on a log of 3 entries -> (durable index, durable hard state)
    ([], (3, H0)),
    ([("begin", 5, H1)], (3, H0)),  # a pending write changes nothing
    ([("begin", 5, H1), ("finished", 1)], (5, H1)),
    ([("begin", 5, H1), ("begin", 7, H2), ("finished", 1)], (5, H1)),
    ([("begin", 5, H1), ("begin", 7, H2), ("finished", 2)], (7, H2)),  # the end of a write includes all before it
    ([("begin", 5, H1), ("begin", 7, H2), ("finished", 1), ("finished", 2)], (7, H2)),
    ([("cut", 1)], (1, H0)),
    ([("cut", 9)], (3, H0)),
    ([("begin", 5, H1), ("cut", 2), ("finished", 1)], (2, H1)),  # entries that were replaced are not durable
    ([("begin", 5, H1), ("cut", 4), ("finished", 1)], (4, H1)),
    ([("begin", 5, H1), ("cut", 2), ("begin", 5, H2), ("finished", 1)], (2, H1)),
    ([("begin", 5, H1), ("cut", 2), ("begin", 5, H2), ("finished", 2)], (5, H2)),
    ([("begin", 5, H1), ("finished", 1), ("cut", 4)], (4, H1)),
    ([("begin", 2, H1), ("finished", 1)], (3, H1)),  # a write of the vote record leaves the log as durable as it was
    ([("begin", 5, H1), ("begin", 6, H1), ("cut", 3), ("begin", 4, H1), ("finished", 2)], (3, H1)),
    ([("begin", 5, H1), ("begin", 6, H1), ("cut", 3), ("begin", 4, H1), ("finished", 3)], (4, H1)),
]


@pytest.mark.parametrize(("steps", "state"), STEPS)
def test_durable_index_and_hard_state(steps: list[Step], state: tuple[int, HardState]) -> None:
    durable = Durable(H0, 3)
    for step in steps:
        if len(step) == 3:
            durable.begin(step[2], step[1], 0.0)
        else:
            getattr(durable, step[0])(step[1])
    assert (durable.index, durable.hard) == state


def test_writes_are_numbered_and_latest_hard_state_is_tracked() -> None:
    durable = Durable(H0, 3)
    assert durable.written == H0
    assert [durable.begin(H1, 4, 0.0), durable.begin(H2, 4, 0.0)] == [1, 2]
    assert (durable.written, durable.hard, durable.last_seq) == (H2, H0, 2)
    durable.finished(2)
    assert (durable.written, durable.hard, durable.begin(H2, 4, 0.0)) == (H2, H2, 3)


@pytest.mark.parametrize("seq", [0, 3, 7])
def test_completion_of_unknown_write_is_rejected(seq: int) -> None:
    durable = Durable(H0, 3)
    with pytest.raises(AssertionError):
        durable.finished(seq)
    durable.begin(H1, 4, 0.0)
    durable.begin(H1, 5, 0.0)
    with pytest.raises(AssertionError):
        durable.finished(seq)


STALLS = [  # write start times, the last finished write, now -> age of the oldest pending write
    ([], 0, 9.0, 0.0),
    ([1.0], 0, 3.0, 2.0),
    ([1.0, 2.0], 0, 3.0, 2.0),
    ([1.0, 2.0], 1, 3.0, 1.0),
    ([1.0, 2.0], 2, 3.0, 0.0),
]


@pytest.mark.parametrize(("begun", "finished", "now", "stalled"), STALLS)
def test_stall_duration(begun: list[float], finished: int, now: float, stalled: float) -> None:
    durable = Durable(H0, 3)
    for since in begun:
        durable.begin(H0, 4, since)
    if finished:
        durable.finished(finished)
    assert durable.stalled(now) == stalled


# a leader whose disk stalls


def leading(settings: Settings | None = None) -> tuple[Cluster, Host]:
    cluster, leader = settled("a", "b", "c", settings=settings)
    leader.slow_disk = True
    return cluster, leader


def beat_for(cluster: Cluster, leader: Host, seconds: float) -> None:
    """Let time pass. The followers answer every heartbeat."""
    end = cluster.time.now + seconds
    while leader.raft.role == LEADER and leader.raft.deadline <= end:
        cluster.beat("a")
    cluster.time.now = end


def test_leader_steps_down_when_disk_stalls_past_election_timeout() -> None:
    """Its heartbeats would keep the others from electing a leader that can write."""
    cluster, leader = leading()
    leader.propose(b"x")
    beat_for(cluster, leader, SETTINGS.election_timeout_max_s)
    assert leader.raft.role == LEADER
    beat_for(cluster, leader, 2 * SETTINGS.heartbeat_interval_s)
    assert (leader.raft.role, leader.raft.leader, leader.raft.term) == (FOLLOWER, None, 1)
    assert leader.raft.commit == 2  # both followers hold the entry, but the leader's own disk does not
    cluster.run()
    cluster["b"].time_out()
    cluster.run()
    assert cluster.raft("b").role == LEADER
    assert cluster["b"].state == [b"x"]


def test_slow_disk_is_not_treated_as_stalled() -> None:
    cluster, leader = leading()
    for number in range(8):
        leader.propose(b"%d" % number)
        beat_for(cluster, leader, SETTINGS.election_timeout_max_s * 0.9)
        leader.sync()
    assert (leader.raft.role, leader.raft.commit) == (LEADER, 10)


def test_idle_leader_with_stalled_disk_does_not_step_down() -> None:
    cluster, leader = leading()
    beat_for(cluster, leader, 5 * SETTINGS.election_timeout_max_s)
    assert leader.raft.role == LEADER


def test_stalled_leader_without_check_quorum_does_not_step_down() -> None:
    cluster, leader = leading(Settings(check_quorum=False))
    leader.propose(b"x")
    beat_for(cluster, leader, 5 * SETTINGS.election_timeout_max_s)
    assert leader.raft.role == LEADER
    leader.sync()
    assert leader.raft.commit == 3


def test_unsynced_follower_entries_do_not_count_toward_commit() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("c")
    cluster["b"].slow_disk = True
    leader.propose(b"x")
    leader.time_out()
    cluster.deliver(lambda message: isinstance(message, Append))
    assert cluster["b"].took(AppendReply) == []
    assert leader.raft.commit == 2
    cluster["b"].sync()
    cluster.run()
    assert leader.raft.commit == 3


def test_unchanged_hard_state_is_not_rewritten() -> None:
    host = Cluster(*"abc")["b"]
    host.turn()
    host.raft.hard = HardState(host.raft.hard.term, host.raft.hard.vote, host.raft.hard.founder)
    assert host.raft.drain(host.time.now) is None

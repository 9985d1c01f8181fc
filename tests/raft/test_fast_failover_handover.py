"""Dissertation 3.10 and 4.2.2: a leader that loses its vote tells an up-to-date voter to campaign."""

import pytest

from raftsim.raft.config import of, simple
from raftsim.raft.errors import Rejected
from raftsim.raft.messages import AppendReply, TimeoutNow
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.members import add, change, listen, remove, settled


def leaders(cluster):
    return [id for id, host in cluster.hosts.items() if host.raft.role == LEADER]


def acknowledge(leader, index, *followers):
    for id in followers:
        leader.receive(AppendReply(1, id, "a", ok=True, index=index))


@pytest.mark.parametrize("give_up_vote", [remove, listen])
@pytest.mark.parametrize("ids", ["ab", "abc", "abcd", "abcde"])
def test_successor_is_elected_without_a_timeout(ids, give_up_vote):
    cluster, leader = settled(*ids)
    change(leader, give_up_vote("a"))
    cluster.run()
    [successor] = leaders(cluster)
    assert successor != "a"
    assert (cluster.raft(successor).term, cluster.raft(successor).ready) == (2, True)


@pytest.mark.parametrize(
    "settings",
    [Settings(fast_failover=False), Settings(pre_vote=False), Settings(fast_failover=False, lease_reads=True)],
)
def test_without_fast_failover_the_leader_accepts_commands_and_only_steps_down(settings):
    cluster, leader = settled("a", "b", "c", settings=settings)
    change(leader, remove("a"))
    leader.propose(b"x")
    cluster.run()
    assert leaders(cluster) == []
    assert {host.raft.term for host in cluster.hosts.values()} == {1}


def test_handover_waits_for_the_commit_and_skips_a_voter_that_is_behind():
    _, leader = settled(*"abcde")
    index = change(leader, remove("a"))
    acknowledge(leader, index, "b", "c")
    assert leader.took(TimeoutNow) == []
    acknowledge(leader, index, "d")
    assert ([message.dst for message in leader.took(TimeoutNow)], leader.raft.role) == (["d"], FOLLOWER)


def test_non_voter_is_never_the_successor():
    _, leader = settled("a", "b", "c", config=simple(of("a", "b"), [listen("c")]))
    index = change(leader, remove("a"))
    acknowledge(leader, index, "c", "b")
    assert leader.only(TimeoutNow).dst == "b"


def test_voter_that_lost_its_disk_is_never_the_successor():
    _, leader = settled(*"abcd")
    index = change(leader, remove("a"))
    leader.receive(AppendReply(1, "d", "a", ok=True, index=index, incarnation=7))
    acknowledge(leader, index, "b", "c")
    assert leader.only(TimeoutNow).dst == "c"


def test_target_of_a_transfer_is_preferred():
    _, leader = settled("a", "b", "c")
    index = change(leader, remove("a"))
    leader.raft.transfer("b", leader.time.now)
    acknowledge(leader, index, "b", "c")
    assert {message.dst for message in leader.took(TimeoutNow)} == {"b"}
    assert leader.raft.sent_timeout_now  # so the transfer isn't reported as refused


def test_earlier_commands_commit_and_later_ones_are_rejected():
    cluster, leader = settled("a", "b", "c")
    leader.propose(b"before")
    change(leader, remove("a"))
    with pytest.raises(Rejected):
        leader.propose(b"after")
    cluster.run()
    assert leader.state == [b"before"]


def test_joint_change_hands_over_only_after_the_final_configuration():
    cluster, leader = settled(*"abcd", config=simple(of("a", "b", "c"), [listen("d")]))
    change(leader, remove("a"), add("d"))
    [index] = leader.propose(b"joint")
    acknowledge(leader, index, "b", "c")
    assert (leader.raft.role, leader.raft.config.joint) == (LEADER, False)
    assert not any(isinstance(message, TimeoutNow) for message in cluster.collect())
    cluster.run()
    [successor] = leaders(cluster)
    assert (cluster.raft(successor).term, cluster[successor].state) == (2, [b"joint"])


def test_leader_accepts_commands_again_after_a_rollback():
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("c")
    change(leader, remove("a"))
    for _ in range(15):
        cluster.beat("a")
    leader.propose(b"x")
    cluster.run()
    assert (leader.raft.role, leader.raft.term, leader.state) == (LEADER, 1, [b"x"])


def test_election_timeout_covers_for_a_successor_that_fails():
    cluster, leader = settled(*"abcd")
    change(leader, remove("a"))
    while not any(isinstance(message, TimeoutNow) for message in cluster.collect()):
        assert cluster.deliver()
    cluster.down = {message.dst for message in cluster.net if isinstance(message, TimeoutNow)}
    cluster.run()
    assert leaders(cluster) == []
    assert cluster.elect("b").raft.term == 2

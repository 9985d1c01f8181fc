"""The automatic changes that the leader makes even if autopilot is off."""

import pytest

from raftsim.raft.config import Change, Removal, of, simple
from raftsim.raft.messages import AppendReply
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import REFUSED, ChangeMembership, ForceLeave
from tests.server.harness import Station, depose, leader_of_three, run_with, win_election


def test_leader_follows_a_move_and_removes_a_member_that_left():
    station = leader_of_three()
    node = station.node
    node.peer_seen(PeerInfo("b", "b.global", "b", 3))
    node.peer_seen(PeerInfo("c", "c.global", "new:1", 3))
    node.ping()
    run_with(station, "bc", 0.5)
    assert node.raft.config.address("c") == "new:1"
    node.link_refused("c")
    node.ping()
    assert not node.router.jobs.open
    station.ask(ForceLeave("c.global"))
    node.ping()
    node.ping()
    assert len(node.router.jobs.open) == 1
    run_with(station, "b", 0.5)
    assert node.raft.config.removed == (Removal("c", 4, "left"),)


def test_follower_requests_no_change():
    station = leader_of_three()
    depose(station)
    station.node.peer_seen(PeerInfo("c", "c.global", "new:1", 3))
    station.node.ping()
    assert not station.node.router.jobs.open


def heartbeat(station, **incarnations):
    """Run a round 0.15 s from now, in which these incarnations acknowledge the whole log."""
    station.wait(0.15)
    station.sync()
    index, round = station.node.raft.log.last_index, station.node.raft.round
    for id, incarnation in incarnations.items():
        station.receive(AppendReply(1, id, "a", ok=True, index=index, round=round, incarnation=incarnation))


@pytest.mark.parametrize("incarnation", [6, 8])
def test_wiped_voter_is_demoted_after_grace_period_and_then_promoted(incarnation):
    station = Station("a", simple(of("a", "b"), [Change(VOTER, "c", "c", incarnation=7)]))
    win_election(station)
    heartbeat(station, b=0, c=7)
    returning = []
    for _ in range(13):
        heartbeat(station, b=0, c=incarnation)
        returning.append(station.node.raft.config.returning)
    assert returning.index(("c",)) >= 7  # the length of the grace period
    assert station.node.raft.config.has_vote("c", incarnation)


def test_two_wiped_voters_both_regain_their_votes():
    station = Station("a", of(*"abcde"))
    win_election(station)
    for _ in range(22):
        heartbeat(station, b=7, c=8, d=0, e=0)
    assert station.node.raft.config.has_vote("b", 7)
    assert station.node.raft.config.has_vote("c", 8)


@pytest.mark.parametrize("first", [REMOVE, LEARNER])
def test_one_request_cannot_move_a_vote_to_another_disk(first):
    station = leader_of_three()
    heartbeat(station, b=0, c=7)
    (outcome,) = station.ask(ChangeMembership(((first, "c", "c"), (VOTER, "c", "c"))))
    assert (outcome.kind, outcome.detail) == (REFUSED, "the change has no effect")
    assert station.node.raft.config.has_vote("c", 0)


def test_member_that_returns_while_its_removal_waits_is_kept():
    station = leader_of_three()
    station.node.peer_seen(PeerInfo("c", "c.global", "c", 3))
    run_with(station, "b", 4)
    station.ask(ForceLeave("c.global"))
    station.node.ping()
    assert station.node.router.jobs.open
    run_with(station, "c", 2)
    run_with(station, "bc", 1)
    assert station.node.raft.config.voters == ("a", "b", "c")

"""A refused request stays without effect when its obstacle is gone and later requests succeed."""

import pytest

from raftsim.raft.config import of
from raftsim.raft.roles import LEARNER
from raftsim.raft.settings import Settings
from raftsim.server.peer_messages import Relay
from raftsim.server.requests import OK, REFUSED, ChangeMembership, Command, RemovePeer
from tests.server.harness import (
    Station,
    begin_change,
    follower_of_b,
    heartbeat,
    leader_of_three,
    run_with,
    win_election,
)
from tests.server.test_leader_forwarding import keep_following

ADDITION = ChangeMembership(((LEARNER, "refused", "host:4"),))
LATER_CHANGE = ChangeMembership(((LEARNER, "later", "host:5"),))
NEVER_STEPS_DOWN = Settings(check_quorum=False)
each_write = pytest.mark.parametrize(
    "write", [Command(b"refused"), RemovePeer(id="c"), ADDITION], ids=["command", "removal", "addition"]
)


def kinds(outcomes):
    return [outcome.kind for outcome in outcomes]


def assert_only_later_requests_apply(leader, refusal, voters=("a", "b", "c")):
    assert kinds(refusal) == [REFUSED]
    run_with(leader, "bc", 0.5)
    # The queues only advance while a request is pending, and a new change can overtake a queued one.
    for request in (Command(b"later"), LATER_CHANGE, Command(b"later")):
        outcomes = leader.ask(request)
        run_with(leader, "bc", 1)
        assert kinds(refusal + outcomes) == [REFUSED, OK]
    assert b"refused" not in leader.machine.commands
    assert leader.machine.commands[-1] == b"later"
    assert leader.node.raft.config.members() == (*voters, "later")


@each_write
def test_expired_without_a_leader(write):
    station = Station("a", of("a", "b", "c"))
    refusal = station.ask(write)
    station.wait(5.1)
    station.took(object)
    win_election(station)
    assert_only_later_requests_apply(station, refusal)


@each_write
def test_expired_without_a_link_to_the_leader(write):
    station = follower_of_b()
    station.linked.clear()
    refusal = station.ask(write)
    keep_following(station, 5.2)
    assert kinds(refusal) == [REFUSED]
    station.linked = {"b", "c"}
    station.ask(Command(b"later"))
    station.receive(heartbeat(station, term=2, leader="c"))
    assert [relay.request for relay in station.took(Relay)] == [Command(b"later")]


@each_write
def test_too_many_pending_requests(write):
    station = leader_of_three(max_pending_requests=2)
    station.ask(Command(b"1"), Command(b"2"))
    assert_only_later_requests_apply(station, station.ask(write))


def test_too_many_uncommitted_bytes():
    station = leader_of_three(settings=Settings(max_uncommitted_bytes=1000))
    station.ask(Command(b"x" * 1000))
    assert_only_later_requests_apply(station, station.ask(Command(b"refused")))


@pytest.mark.parametrize("ready", [False, True], ids=["first commit", "confirmation"])
def test_removal_expired_while_waiting_for_followers(ready):
    station = leader_of_three(ready=ready, settings=NEVER_STEPS_DOWN)
    refusal = station.ask(RemovePeer(id="c"))
    station.wait(20)
    assert_only_later_requests_apply(station, refusal)


@pytest.mark.parametrize("change", [RemovePeer(id="b"), ADDITION], ids=["removal", "addition"])
def test_change_expired_behind_another_change(change):
    station = leader_of_three(settings=NEVER_STEPS_DOWN, request_timeout_s=0.5)
    begin_change(station, RemovePeer(id="c"))
    refusal = station.ask(change)
    station.wait(0.6)
    assert_only_later_requests_apply(station, refusal, voters=("a", "b"))

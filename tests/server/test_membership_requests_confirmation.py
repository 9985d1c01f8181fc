"""The voters only change after the new quorum has replied to a heartbeat round that started after the request."""

from dataclasses import replace

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PeerInfo, Ping
from raftsim.server.requests import (
    LAGGING,
    OK,
    REFUSED,
    ChangeMembership,
    Join,
    Outcome,
    RemovePeer,
)
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading
from raftsim.trace.events import ROLLBACK
from tests.server.harness import acknowledge, confirm, depose, leader_of_three, run_with, win_election
from tests.sim.scenes import change, changes, followers

ADD_NON_VOTER = ChangeMembership(((LEARNER, "d", "host:4"),))


def settled_cluster(size, **options):
    """Return the world, its leader, and its followers."""
    world = World(size, seed=1, **options)
    leader = elected(world)
    world.run(1)
    return world, leader, followers(world)


# Each request leaves a configuration that has no quorum without the first follower.
REQUESTS = {
    "remove": (3, lambda world, _, others: RemovePeer(id=world.ids[others[1]])),
    "remove the leader": (3, lambda world, leader, _: RemovePeer(id=world.ids[leader])),
    "demote": (3, lambda world, _, others: changes(world, **{others[1]: LEARNER})),
    "joint": (5, lambda world, _, others: changes(world, **dict.fromkeys(others[1:], REMOVE))),
}


@pytest.mark.parametrize("forwarded", [False, True])
@pytest.mark.parametrize("unnoticed_s", [0, 0.5])
@pytest.mark.parametrize("kind", REQUESTS)
def test_change_that_needs_a_server_that_just_failed_is_never_appended(kind, unnoticed_s, forwarded):
    size, request = REQUESTS[kind]
    world, leader, others = settled_cluster(size)
    config_index = leading(world).config_index
    world.crash(others[0])
    world.run(unnoticed_s)
    outcome = world.request(others[1] if forwarded else leader, request(world, leader, others))
    assert (outcome.kind, outcome.reason) == (REFUSED, LAGGING)
    assert outcome.detail.startswith(f"no response from {world.ids[others[0]]},")
    assert leading(world).config_index == config_index


@pytest.mark.parametrize("forwarded", [False, True])
def test_replacement_that_needs_a_server_that_just_failed_is_never_appended(forwarded):
    world, leader, others = settled_cluster(5)
    config_index = leading(world).config_index
    world.crash(others[0])
    world.run(2)
    for name in others[1:3]:
        world.crash(name)
    outcome = world.request(others[3] if forwarded else leader, Join("new", world.hosts[others[0]].info.address))
    assert outcome.kind == REFUSED
    assert world.hosts[leader].node.raft.config_index == config_index


@pytest.mark.parametrize("action", [REMOVE, LEARNER])
@pytest.mark.parametrize("is_one_way", [False, True])
def test_leader_keeps_its_vote_until_its_successors_can_reach_each_other(action, is_one_way):
    world, leader, (first, second) = settled_cluster(3, node_settings=NodeSettings(autopilot=True))
    config_index = leading(world).config_index
    world.cut_links([(first, second)] if is_one_way else [(first, second), (second, first)])
    outcome = change(world, **{leader: action})
    assert (outcome.kind, outcome.reason) == (REFUSED, LAGGING)
    assert all(world.ids[name] in outcome.detail for name in (first, second))
    assert (world.leader(), leading(world).config_index) == (leader, config_index)
    world.heal()
    assert change(world, **{leader: action}).kind == OK
    assert elected(world) in (first, second)


def test_broken_link_does_not_matter_if_a_majority_of_the_successors_is_connected():
    world, leader, (first, second, _) = settled_cluster(4, node_settings=NodeSettings(autopilot=True))
    world.cut_links([(first, second), (second, first)])
    assert change(world, **{leader: REMOVE}).kind == OK
    assert elected(world) != leader


def test_non_voter_that_just_failed_is_not_promoted():
    world, _, _ = settled_cluster(1)
    world.add("n2")
    assert change(world, n2=LEARNER).kind == OK
    world.run(1)
    world.crash("n2")
    assert change(world, n2=VOTER).kind == REFUSED
    assert len(leading(world).config.voters) == 1


@pytest.mark.parametrize("fails", [False, True])
def test_autopilot_promotes_a_non_voter_only_if_it_replies_again(fails):
    world, leader, _ = settled_cluster(1, node_settings=NodeSettings(autopilot=True))
    world.add("n2")
    assert change(world, n2=LEARNER).kind == OK
    rollbacks = []
    world.listeners[ROLLBACK].append(rollbacks.append)
    assert world.run_until(lambda: world.status(leader)["pending_requests"] > 0, 20)
    if fails:
        world.crash("n2")
    world.run(3)
    assert (len(leading(world).config.voters), rollbacks) == (1 if fails else 2, [])


def test_wiped_voter_that_fails_after_catching_up_does_not_regain_its_vote():
    """The other follower is down, so the promotion from three to four voters depends on the wiped server."""
    world, leader, (wiped, down, _) = settled_cluster(4)
    raft, id = leading(world), world.ids[wiped]
    world.wipe(wiped)
    world.restart(wiped)
    assert world.run_until(lambda: id in raft.config.returning and raft.open_to_change, 10)
    config_index = raft.config_index
    world.crash(down)
    world.crash(wiped)
    world.run(3)
    assert (world.leader(), raft.config_index) == (leader, config_index)
    world.restart(wiped)
    assert world.run_until(lambda: raft.config.is_voter(id) and raft.open_to_change, 10)


def test_changes_are_confirmed_when_a_round_trip_takes_several_heartbeats():
    world, _, (wiped, removed, *_) = settled_cluster(5, network=NetworkModel(delay=Uniform(0.12, 0.12)))
    assert change(world, **{removed: REMOVE}).kind == OK
    raft, id = leading(world), world.ids[wiped]
    world.wipe(wiped)
    world.restart(wiped)
    assert world.run_until(lambda: id in raft.config.returning, 10)
    assert world.run_until(lambda: raft.config.is_voter(id) and converged(world), 10)
    assert world.request(elected(world), put("key", "value")).kind == OK


def test_round_starts_without_waiting_for_the_next_heartbeat():
    station = leader_of_three()
    earlier_round = station.node.raft.round
    station.ask(RemovePeer(id="c"))
    station.wait(0)
    assert {(append.dst, append.round) for append in station.took(Append)} == {(id, earlier_round + 1) for id in "bc"}


def test_late_reply_to_an_earlier_round_confirms_nothing():
    station = leader_of_three()
    station.wait(0.1)
    raft = station.node.raft
    late_reply = AppendReply(raft.term, "b", "a", ok=True, index=2, round=raft.round)
    station.ask(RemovePeer(id="c"))
    station.wait(0)
    station.receive(late_reply)
    confirm(station, by="c")  # the server that's being removed doesn't count either
    assert raft.config.voters == ("a", "b", "c")
    confirm(station, by="b")
    assert raft.config.voters == ("a", "b")


def test_non_voter_change_skips_confirmation():
    station = leader_of_three()
    station.ask(ADD_NON_VOTER)
    assert station.node.raft.config.learners == ("d",)


def test_change_keeps_its_place_in_line_until_the_missing_server_is_unresponsive():
    station = leader_of_three()
    raft = station.node.raft
    station.ask(RemovePeer(id="c"), ADD_NON_VOTER)
    confirm(station, by="c")
    assert raft.config_index == 1
    for _ in range(11):
        station.wait(0.1)
        confirm(station, by="c")
    assert (raft.config.voters, raft.config.learners) == (("a", "b", "c"), ("d",))


def test_long_queued_change_is_still_confirmed():
    station = leader_of_three()
    first = station.ask(ADD_NON_VOTER)
    second = station.ask(RemovePeer(id="c"))
    station.sync()
    for _ in range(60):
        station.wait(0.1)
        confirm(station, by="bc")
    acknowledge(station)
    assert (first, second, station.node.raft.config.voters) == ([Outcome(OK)], [], ("a", "b", "c"))
    confirm(station)
    station.sync()
    acknowledge(station)
    assert second == [Outcome(OK)]


def test_change_that_is_refused_before_its_confirmation_never_starts():
    station = leader_of_three()
    outcomes = station.ask(RemovePeer(id="c"))
    station.node.stop()
    confirm(station)
    assert ([outcome.kind for outcome in outcomes], station.node.raft.config_index) == ([REFUSED], 1)


def test_reelected_leader_starts_a_new_round_for_a_waiting_change():
    station = leader_of_three(settings=Settings(pre_vote=False))
    raft = station.node.raft
    for _ in range(20):
        station.wait(0.1)
        confirm(station, by="bc")
    outcomes = station.ask(RemovePeer(id="c"))
    depose(station)
    station.wait(raft.deadline - station.now())
    station.sync()
    station.receive(VoteReply(station.took(Vote)[-1].term, "b", "a", granted=True, pre=False))
    assert raft.role == LEADER
    station.sync()
    acknowledge(station)
    assert (outcomes, raft.config_index) == ([], 1)
    confirm(station)
    assert raft.config.voters == ("a", "b")


def test_reelected_leader_probes_its_successors_again_before_it_refuses():
    station = leader_of_three(settings=Settings(pre_vote=False))
    raft = station.node.raft
    for id in "bc":
        station.node.peer_seen(PeerInfo(id, f"{id}.global", id, 3))
    outcomes = station.ask(RemovePeer(id="a"))
    run_with(station, "bc", 2.6)
    depose(station)
    win_election(station)
    acknowledge(station, by="b")
    acknowledge(station, by="c")
    assert outcomes == []
    station.receive(Ping("b", "a", replace(station.took(Ping)[-1].probe, answered=True)))
    confirm(station, by="bc")
    assert raft.config.voters == ("b", "c")


def test_change_starts_immediately_if_confirmation_is_disabled():
    station = leader_of_three(settings=Settings(confirm_changes=False))
    station.ask(RemovePeer(id="c"))
    assert station.node.raft.config.voters == ("a", "b")

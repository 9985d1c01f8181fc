"""A server that joins through any member."""

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.roles import LEARNER, REMOVE
from raftsim.server.failure_detector import PING_INTERVAL_S, SILENCE_S
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import INVALID, NO_LEADER, OK, REFUSED, ChangeMembership, Join, RemovePeer
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, members
from tests.sim.scenes import follower

SOON_S = SILENCE_S + 3 * PING_INTERVAL_S
UUID = "11111111-1111-4111-8111-111111111111"


def started_world(*, autopilot: bool = False) -> World:
    world = World(3, seed=0, raft_protocol=3, node_settings=NodeSettings(autopilot=autopilot))
    elected(world)
    world.start_pings()
    return world


def join(world: World, name: str) -> Join:
    info = world.hosts[name].info
    return Join(info.id, info.address)


def test_new_server_joins_as_non_voter_through_follower() -> None:
    world = started_world()
    world.add("n4")
    assert world.request(follower(world), join(world, "n4")).kind == OK
    assert members(world) == ["n1", "n2", "n3", "n4"]
    assert leading(world).config.learners == (world.ids["n4"],)
    assert world.run_until(lambda: converged(world), SOON_S)


def test_autopilot_promotes_a_joined_server() -> None:
    world = started_world(autopilot=True)
    world.add("n4")
    assert world.request("n1", join(world, "n4")).kind == OK
    assert world.run_until(lambda: world.ids["n4"] in leading(world).config.voters, 30)


def test_join_is_idempotent() -> None:
    world = started_world()
    index = leading(world).config_index
    for name in world.names:
        assert world.request(follower(world), join(world, name)).kind == OK
    assert leading(world).config_index == index


def test_removed_server_can_join_again() -> None:
    world = started_world()
    name = follower(world)
    leaving = world.leave(name)
    assert world.run_until(lambda: leaving.outcome is not None, SOON_S)
    world.stop(name)
    world.run(SOON_S)
    world.restart(name)
    assert world.request(world.leader() or "", join(world, name)).kind == OK
    assert world.run_until(lambda: name in members(world) and converged(world), SOON_S)
    assert world.run_until(lambda: set(world.members(name).values()) == {"alive"}, SOON_S)


@pytest.mark.parametrize("name", ["n1", "n2", "n3"])
def test_delayed_join_does_not_replace_a_running_member(name: str) -> None:
    world = started_world()
    before = leading(world).config
    outcome = world.request(world.leader() or "", Join(UUID, world.hosts[name].info.address))
    assert outcome.kind == REFUSED
    assert "is still running" in outcome.detail
    assert leading(world).config == before


def test_wiped_server_replaces_member_at_same_address() -> None:
    world = started_world()
    name = follower(world)
    world.crash(name)
    address = world.hosts[name].info.address
    assert world.request(world.leader() or "", Join(UUID, address)).kind == OK
    config = leading(world).config
    assert config.address(UUID) == address
    assert config.learners == (UUID,)
    assert world.ids[name] not in config.members()


def test_join_cannot_replace_last_voter() -> None:
    world = World(1, seed=0, raft_protocol=3)
    elected(world)
    outcome = world.request("n1", Join(UUID, world.hosts["n1"].info.address))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)


def test_join_without_a_leader_fails() -> None:
    world = started_world()
    world.add("n4")
    world.partition([["n1"], ["n2"], ["n3"]])
    world.run(SOON_S)
    outcome = world.request("n1", join(world, "n4"))
    assert (outcome.kind, outcome.reason) == (REFUSED, NO_LEADER)
    world.heal()
    elected(world)
    assert world.request("n1", join(world, "n4")).kind == OK


@pytest.mark.parametrize("seed", range(20))
def test_servers_join_leave_and_move_under_faults(seed: int) -> None:
    """All invariants are checked; afterwards all members agree and accept writes."""
    world = World(3, seed=seed, raft_protocol=3)
    elected(world)
    world.start_pings()
    world.add("n4")
    world.submit("n2", join(world, "n4"))
    world.partition([["n1"]])
    world.run(1.0)
    world.heal()
    world.crash("n3")
    world.run(0.5)
    world.readdress("n3")
    world.submit("n2", join(world, "n3"))
    world.leave("n1")
    world.run(2.0)
    assert world.run_until(lambda: world.leader() is not None and converged(world), 30)
    world.submit("n4", join(world, "n4"))
    assert world.run_until(lambda: "n4" in members(world) and converged(world), 30)
    moved = world.hosts["n3"].info.address
    assert world.run_until(lambda: leading(world).config.address(world.ids["n3"]) == moved, SOON_S)
    assert world.request("n2", put("a", "b")).kind == OK


def test_removed_and_wiped_server_joins_as_new_member() -> None:
    """It starts with the initial configuration, in which it's a voter, but it has none of the cluster's history."""
    world = started_world(autopilot=True)
    name = follower(world)
    assert world.request(world.leader() or "", RemovePeer(id=world.ids[name])).kind == OK
    world.wipe(name)
    world.restart(name)
    world.run(SOON_S)
    assert name not in members(world)
    assert world.request(world.leader() or "", join(world, name)).kind == OK
    assert world.run_until(lambda: world.ids[name] in leading(world).config.voters and converged(world), 40)


@pytest.mark.parametrize("has_just_failed", [False, True])
@pytest.mark.parametrize("op", ["remove peer", REMOVE, LEARNER])
def test_shared_address_only_selects_a_member_that_is_not_running(op: str, has_just_failed: bool) -> None:
    world = started_world()
    leader, name = elected(world), follower(world)
    address = world.hosts[name].info.address
    assert world.request(leader, ChangeMembership(((LEARNER, UUID, address),))).kind == OK
    if has_just_failed:
        world.pause(name)
    request = RemovePeer(address=address) if op == "remove peer" else ChangeMembership(((op, "", address),))
    outcome = world.request(leader, request)
    assert (outcome.kind, outcome.reason) == ((OK, "") if has_just_failed else (REFUSED, INVALID))
    assert leading(world).config.is_voter(world.ids[name]) != has_just_failed


def test_shared_address_does_not_select_the_leader() -> None:
    world = started_world()
    leader = elected(world)
    address = world.hosts[leader].info.address
    assert world.request(leader, ChangeMembership(((LEARNER, UUID, address),))).kind == OK
    assert world.request(leader, ChangeMembership(((LEARNER, "", address),))).reason == INVALID


def test_waiting_removal_is_refused_if_the_other_member_at_its_address_is_removed() -> None:
    world = started_world()
    leader, name = elected(world), follower(world)
    address = world.hosts[name].info.address
    assert world.request(leader, ChangeMembership(((LEARNER, UUID, address),))).kind == OK
    world.pause(name)
    outcomes = []
    world.hosts[leader].node.request(RemovePeer(address=address), outcomes.append)
    assert world.request(leader, RemovePeer(id=UUID)).kind == OK
    world.run(6)
    assert [outcome.reason for outcome in outcomes] == [INVALID]


@pytest.mark.parametrize("joins", [False, True])
def test_member_that_responded_after_the_request_is_kept_even_if_it_then_fails(joins: bool) -> None:
    world = started_world()
    leader, name = elected(world), follower(world)
    address = world.hosts[name].info.address
    if not joins:
        assert world.request(leader, ChangeMembership(((LEARNER, UUID, address),))).kind == OK
    outcomes = []
    world.hosts[leader].node.request(Join(UUID, address) if joins else RemovePeer(address=address), outcomes.append)
    world.run(0.5)
    world.pause(name)
    world.run(6)
    assert [outcome.kind for outcome in outcomes] == [REFUSED]

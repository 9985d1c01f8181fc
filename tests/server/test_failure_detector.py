"""Tests that every server can tell from its messages which other servers are alive, have failed, or have left."""

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.config import Server, of
from raftsim.server.failure_detector import PING_INTERVAL_S, SILENCE_S, FailureDetector
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import LAST_VOTER, OK, REFUSED, AnnounceLeave, ForceLeave, Join, Outcome, RemovePeer
from raftsim.server.roster import LEAVING, PRUNED, Roster
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, members
from tests.server.harness import Station

BOUND_S = SILENCE_S + 2 * PING_INTERVAL_S
SOON_S = 0.3


@pytest.fixture
def world() -> World:
    """Create five servers that know each other. n1 and n2 are followers, so they exchange only pings."""
    world = World(5, seed=0)
    elected(world)
    leader = world.leader()
    assert leader not in ("n1", "n2")
    world.start_pings()
    world.run(10 * SILENCE_S + SOON_S)  # not when pings are on their way
    assert world.leader() == leader
    return world


def seen(world: World, gone: str) -> set[str]:
    """Return the stopped server's status as the others see it, and check that they see each other as alive."""
    views = {name: world.members(name) for name in world.alive if name != gone}
    assert {status for view in views.values() for name, status in view.items() if name != gone} == {"alive"}
    return {view[gone] for view in views.values()}


def test_silence_between_followers_is_not_a_failure(world: World) -> None:
    assert [world.members(name) for name in world.names] == [dict.fromkeys(world.names, "alive")] * 5


def test_crashed_server_fails_immediately_and_is_alive_after_a_restart(world: World) -> None:
    world.crash("n1")
    world.run(SOON_S)
    assert seen(world, "n1") == {"failed"}
    world.restart("n1")
    world.run(SOON_S)
    assert seen(world, "n1") == {"alive"}
    assert set(world.members("n1").values()) == {"alive"}


def test_paused_server_has_failed_after_a_silence_and_is_alive_when_it_resumes(world: World) -> None:
    world.pause("n1")
    world.run(SILENCE_S - PING_INTERVAL_S - SOON_S)
    assert seen(world, "n1") == {"alive"}
    world.run(BOUND_S)
    assert seen(world, "n1") == {"failed"}
    world.resume("n1")
    world.run(PING_INTERVAL_S + SOON_S)
    assert seen(world, "n1") == {"alive"}


def test_both_sides_of_partition_report_each_other_as_failed(world: World) -> None:
    world.partition([["n1", "n2"]])
    world.run(BOUND_S)
    sides = {"n1": "alive", "n2": "alive", "n3": "failed", "n4": "failed", "n5": "failed"}
    assert world.members("n1") == world.members("n2") == sides
    assert world.members("n3") == {name: "failed" if status == "alive" else "alive" for name, status in sides.items()}
    world.heal()
    world.run(BOUND_S)
    assert {status for name in world.names for status in world.members(name).values()} == {"alive"}


def test_removed_server_is_alive_while_it_runs_and_has_left_afterwards(world: World) -> None:
    assert world.request(world.leader() or "", RemovePeer(id=world.ids["n1"])).kind == OK
    world.run(SOON_S)
    assert seen(world, "n1") == {"alive"}
    world.crash("n1")
    world.run(BOUND_S)
    assert seen(world, "n1") == {"left"}


def test_unknown_member_has_no_name_and_has_failed() -> None:
    world = World(3, seed=1, down=["n2"])
    elected(world)
    world.start_pings()
    world.run(BOUND_S)
    node = world.hosts["n1"].node
    assert node is not None
    (unknown,) = [member for member in node.view.members() if member["id"] == world.ids["n2"]]
    assert (unknown["name"], unknown["status"], unknown["build"]) == (None, "failed", "")


def test_members_are_listed_by_name_with_their_own_information() -> None:
    world = World(3, seed=1)
    world.run(SOON_S)
    node = world.hosts["n1"].node
    assert node is not None
    node.peer_seen(PeerInfo("x", "a.global", "127.0.0.1:1", 3, "dc2", "9.9"))
    members = node.view.members()
    assert [member["name"] for member in members] == ["a.global", "n1.global", "n2.global", "n3.global"]
    assert members[0] == {
        "id": "x",
        "address": "127.0.0.1:1",
        "name": "a.global",
        "raft_protocol": 3,
        "datacenter": "dc2",
        "build": "9.9",
        "nonvoter": False,
        "status": "alive",
    }


def member_status(world: World, name: str, *, seen_by: str) -> str | None:
    return world.members(seen_by).get(name)


def all_report(world: World, name: str, status: str | None, but: str = "") -> bool:
    return all(member_status(world, name, seen_by=other) == status for other in world.alive if other not in (name, but))


def test_force_leave_of_a_dead_server_reaches_all_and_removes_it(world: World) -> None:
    world.crash("n1")
    world.run(BOUND_S)
    assert world.request("n2", ForceLeave("n1.global")).kind == OK
    assert member_status(world, "n1", seen_by="n2") == "left"
    assert world.run_until(lambda: all_report(world, "n1", "left"), BOUND_S)
    assert world.run_until(lambda: "n1" not in members(world), BOUND_S)
    assert all_report(world, "n1", "left")


def test_force_leave_of_a_live_server_has_no_effect(world: World) -> None:
    assert world.request("n2", ForceLeave("n1.global", prune=True)).kind == OK
    assert member_status(world, "n1", seen_by="n2") == "leaving"
    assert world.run_until(lambda: all_report(world, "n1", "alive"), BOUND_S)
    world.run(2 * BOUND_S)
    assert all_report(world, "n1", "alive")
    assert "n1" in members(world)


def test_restarted_server_learns_which_servers_have_left(world: World) -> None:
    world.crash("n1")
    world.run(BOUND_S)
    world.request("n2", ForceLeave("n1.global"))
    world.run(2 * BOUND_S)
    world.crash("n3")
    world.restart("n3")
    assert world.run_until(lambda: member_status(world, "n1", seen_by="n3") == "left", BOUND_S)


def test_pruned_server_is_hidden_until_it_returns(world: World) -> None:
    world.crash("n1")
    world.run(BOUND_S)
    world.request("n2", ForceLeave("n1.global", prune=True))
    assert world.run_until(lambda: all_report(world, "n1", None), 2 * BOUND_S)
    world.restart("n1")
    assert world.run_until(lambda: all_report(world, "n1", "alive"), BOUND_S)


def left(world: World, name: str) -> Outcome:
    leaving = world.leave(name)
    assert world.run_until(lambda: leaving.outcome is not None, 30)
    assert leaving.outcome is not None
    return leaving.outcome


@pytest.mark.parametrize("leads", [False, True])
def test_graceful_leave_transfers_leadership_and_removes_the_server(world: World, leads: bool) -> None:
    name = world.leader() if leads else "n1"
    assert name is not None
    assert left(world, name).kind == OK
    assert name not in members(world)
    assert world.leader() not in (None, name)
    world.stop(name)
    assert world.run_until(lambda: all_report(world, name, "left"), BOUND_S)


def test_last_server_cannot_leave() -> None:
    world = World(1, seed=0)
    elected(world)
    outcome = left(world, "n1")
    assert (outcome.kind, outcome.reason) == (REFUSED, LAST_VOTER)


def test_equal_stamps_have_the_same_winner_on_every_server() -> None:
    one, other = (Roster(PeerInfo(id, id, f"{id}:1", 3)) for id in "ab")
    for roster in (one, other):
        roster.link_opened(PeerInfo("c", "c.global", "c:1", 3))
    one.mark("c", LEAVING)
    other.mark("c", PRUNED)
    one.merge(other.known.values())
    other.merge(one.known.values())
    assert one.get_mark("c") == other.get_mark("c") == PRUNED


def test_only_other_server_does_not_refute_a_mark_until_it_returns() -> None:
    world = World(2, seed=0)
    elected(world)
    world.start_pings()
    world.run(SOON_S)
    world.request("n1", ForceLeave("n2.global"))
    world.run(2 * BOUND_S)
    assert member_status(world, "n2", seen_by="n1") == "leaving"
    world.request("n1", ForceLeave("n2.global", prune=True))
    assert member_status(world, "n2", seen_by="n1") is None
    world.crash("n2")
    world.run(BOUND_S)
    world.restart("n2")
    assert world.run_until(lambda: member_status(world, "n2", seen_by="n1") == "alive", BOUND_S)


# A server that comes back at another address keeps its identity: its id and its data. The cluster finds it.

SPREAD_S = SILENCE_S + 3 * PING_INTERVAL_S


def started_world(nodes: int = 3, seed: int = 0) -> World:
    world = World(nodes, seed=seed, raft_protocol=3)
    elected(world)
    world.start_pings()
    world.run(SPREAD_S)
    return world


def address(world: World, name: str) -> str | None:
    return leading(world).config.address(world.ids[name])


def move(world: World, name: str) -> str:
    world.crash(name)
    world.run(SPREAD_S)
    return world.readdress(name)


def agree(world: World, name: str, new: str) -> bool:
    """Return whether every server lists the new address exactly once in its configuration, members, and autopilot."""
    for other in world.alive:
        node = world.hosts[other].node
        assert node is not None
        shown = [member["address"] for member in node.view.members() if member["id"] == world.ids[name]]
        if shown != [new] or node.raft.config.address(world.ids[name]) != new or len(node.view.members()) != 3:
            return False
        health = node.autopilot.view()
        if health is not None and new not in [server["address"] for server in health["servers"]]:
            return False
        if {server["name"] for server in node.view.status()["configuration"]["servers"]} != {
            f"n{i}.global" for i in (1, 2, 3)
        }:
            return False
    return True


@pytest.mark.parametrize("leads", [False, True])
def test_server_at_another_address_keeps_its_identity_and_its_vote(leads: bool) -> None:
    world = started_world()
    name = next(name for name in world.names if (world.leader() == name) == leads)
    voters = leading(world).config.voters
    new = move(world, name)
    assert world.run_until(lambda: agree(world, name, new), SPREAD_S)
    assert leading(world).config.voters == voters
    assert world.request(name, put("a", "b")).kind == OK


def test_all_servers_move_one_at_a_time_without_data_loss() -> None:
    world = started_world()
    assert world.request("n1", put("a", "b")).kind == OK
    new_addresses = {}
    for name in world.names:
        new_addresses[name] = move(world, name)
        assert world.run_until(lambda name=name: agree(world, name, new_addresses[name]), SPREAD_S)  # type: ignore[misc]
    assert {name: address(world, name) for name in members(world)} == new_addresses
    assert world.request("n1", put("a", "c")).kind == OK


def test_server_at_the_address_of_a_member_does_not_replace_it() -> None:
    """Addresses are reused after rescheduling. The other member has also moved, or comes back elsewhere."""
    world = started_world()
    voters = leading(world).config.voters
    old = {name: host.info.address for name, host in world.hosts.items()}
    for name in world.names:
        world.crash(name)
    for name, former in (("n1", "n2"), ("n2", "n3"), ("n3", "n1")):
        world.readdress(name, old[former])
    elected(world)
    for name in world.names:
        assert world.request(world.leader() or "", Join(world.ids[name], world.hosts[name].info.address)).kind == OK
    follower = next(name for name in world.names if name != world.leader())
    world.crash(follower)
    moving = next(name for name in world.names if name not in (follower, world.leader()))
    world.crash(moving)
    world.readdress(moving, world.hosts[follower].info.address)
    world.run(SPREAD_S)
    assert leading(world).config.voters == voters
    world.restart(follower)
    assert world.hosts[follower].halted.endswith("another server is using that address")
    world.readdress(follower)
    assert world.run_until(lambda: converged(world), SPREAD_S)
    assert leading(world).config.voters == voters


def test_new_server_at_the_old_address_of_a_member_does_not_replace_it() -> None:
    world = started_world()
    old = world.hosts["n2"].info.address
    world.crash("n2")
    world.readdress("n2")
    world.run(0.1)
    assert world.request(world.leader() or "", Join("new", old)).kind == OK
    assert set(leading(world).config.members()) == {*world.ids.values(), "new"}


def test_server_whose_id_is_its_address_cannot_move() -> None:
    world = World(3, seed=0)
    world.run(SPREAD_S)
    world.crash("n1")
    with pytest.raises(ValueError, match="the address is its ID"):
        world.readdress("n1")


# One server's detector

START = 100.0


def peer(id: str) -> PeerInfo:
    return PeerInfo(id, f"{id}.global", id, 3)


def detector_of_b(linked: str) -> FailureDetector:
    """Return b's detector in a cluster of a, b, and c. Its links to the `linked` servers opened at START."""
    detector = Station("b", of("a", "b", "c")).node.failure_detector
    for id in linked:
        detector.link_opened(peer(id), START)
    return detector


def statuses(detector: FailureDetector, now: float = START) -> dict[str, str]:
    return {member["id"]: member["status"] for member in detector.members(now)}


@pytest.mark.parametrize(
    ("silence_s", "status", "last_heard"), [(0, "alive", START), (3, "alive", START), (3.25, "failed", float("-inf"))]
)
def test_peer_fails_after_three_seconds_of_silence(silence_s: float, status: str, last_heard: float) -> None:
    detector = detector_of_b("ac")
    assert statuses(detector, START + silence_s) == {"a": status, "b": "alive", "c": status}
    detector.ping(Station("b", of("b")), {}, START + silence_s)
    assert detector.last_heard("a") == last_heard


def test_rejected_member_is_reported_for_a_minute_or_until_it_connects() -> None:
    detector = detector_of_b("")
    for id in ("a", "c", "stranger"):
        detector.link_rejected(id, "wrong key", START)
    detector.link_opened(peer("c"), START)
    assert detector.rejected(START) == detector.rejected(START + 60) == {"a": "wrong key"}
    assert detector.rejected(START + 60.5) == {}


def test_rejection_ends_with_the_membership() -> None:
    detector = detector_of_b("")
    detector.link_rejected("a", "wrong port", START)
    detector._raft.configs.append((2, of("b", "c")))
    assert detector.rejected(START) == {}


def test_server_leaves_only_by_its_own_announcement() -> None:
    detector = detector_of_b("ac")
    for id in "abc":
        detector.force_leave(ForceLeave(f"{id}.global"), START)
    assert statuses(detector) == {"a": "leaving", "b": "alive", "c": "leaving"}
    assert detector.announce_leave(AnnounceLeave()) == Outcome(OK)
    assert statuses(detector, START + 10) == {"a": "left", "b": "leaving", "c": "left"}
    assert all(map(detector.is_marked, "abc"))


@pytest.mark.parametrize(("dead", "shared_mark"), [("", LEAVING), ("c", ""), ("ac", LEAVING)])
def test_mark_is_shared_unless_the_target_is_the_only_live_peer(dead: str, shared_mark: str) -> None:
    detector = detector_of_b("ac")
    for id in dead:
        detector.process_died(id, START)
    detector.force_leave(ForceLeave("a.global"), START)
    assert detector.roster.get_mark("a") == shared_mark


def test_locally_pruned_peer_stays_hidden_if_it_reconnects_without_failing() -> None:
    detector = detector_of_b("a")
    detector.force_leave(ForceLeave("a.global", prune=True), START)
    detector.link_opened(peer("a"), START)
    assert statuses(detector) == {"b": "alive", "c": "failed"}


def test_pruned_non_member_is_listed_while_it_is_alive() -> None:
    detector = detector_of_b("acd")
    detector.force_leave(ForceLeave("d.global", prune=True), START)
    assert statuses(detector)["d"] == "leaving"
    assert "d" not in statuses(detector, START + 10)


@pytest.mark.parametrize(
    ("protocol", "address", "moved_to"), [(3, "0", "0"), (3, "z", "z"), (3, "c", None), (2, "z", None)]
)
def test_only_a_live_member_with_a_stable_id_can_move(protocol: int, address: str, moved_to: str | None) -> None:
    detector = detector_of_b("a")
    detector.link_opened(PeerInfo("c", "c.global", address, protocol), START)
    assert detector.moved_to(Server("c", "c"), START) == moved_to
    assert [member["address"] for member in detector.members(START)] == ["a", "b", moved_to or "c"]
    assert detector.moved_to(Server("c", "c"), START + 10) is None

"""Tests in virtual time of which servers autopilot promotes and removes, and when it does neither."""

from typing import Any

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.ops.why import status_reasons
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.autopilot import CHECK_INTERVAL_S
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command, Query, ReadStatus, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, leading, members
from raftsim.trace.events import REQUEST, Event
from tests.sim.scenes import change, followers, voters

DEAD_AFTER_S = 5.0
AUTOPILOT_ENABLED = NodeSettings(autopilot=True, dead_after_s=DEAD_AFTER_S)
SOON_S = DEAD_AFTER_S + 3 * CHECK_INTERVAL_S
STABLE_S = AutopilotConfig().server_stabilization_time_ns / 1e9


def autopilot_status(world: World) -> dict[str, Any]:
    """Return the leader's autopilot status."""
    status = world.status(world.leader() or "")
    assert status is not None
    found: dict[str, Any] = status["autopilot"]
    return found


def why_autopilot(world: World) -> list[str]:
    """Return the output of `raftsim why autopilot`."""
    status = world.status(world.leader() or "")
    assert status is not None
    return status_reasons.autopilot(status)


def configure(world: World, **fields: Any) -> int:
    """Change the autopilot configuration and return the index of the change."""
    changed = world.request(elected(world), Command(set_command(AutopilotConfig(**fields), None))).value
    assert changed["applied"]
    index: int = changed["index"]
    return index


def with_a_non_voter(seed: int = 1) -> World:
    world = World(3, seed=seed, node_settings=AUTOPILOT_ENABLED)
    elected(world)
    world.add("n4")
    assert change(world, n4=LEARNER).kind == OK
    return world


# health


def test_three_healthy_servers_tolerate_one_failure() -> None:
    world = World(3, seed=1)
    leader = elected(world)
    world.run(2 * CHECK_INTERVAL_S)
    found = autopilot_status(world)
    assert (found["healthy"], found["failure_tolerance"], len(found["servers"])) == (True, 1, 3)
    assert found["voters"][0] == world.ids[leader]
    assert why_autopilot(world) == ["All 3 servers are healthy. Failure tolerance: 1."]
    assert all(world.status(name)["autopilot"] is None for name in followers(world))  # type: ignore[index]
    assert status_reasons.autopilot(world.status(followers(world)[0]) or {}) == [
        f"Only the leader knows what autopilot plans to do. Query {leader}.global."
    ]


def test_silent_server_is_unhealthy_since_its_last_message() -> None:
    world = World(3, seed=1)
    gone = followers(world)[0]
    world.run(2 * CHECK_INTERVAL_S)
    before = {server["name"]: server["stable_since_ns"] for server in autopilot_status(world)["servers"]}
    world.crash(gone)
    world.run(2 * CHECK_INTERVAL_S)
    found = autopilot_status(world)
    assert (found["healthy"], found["failure_tolerance"]) == (False, 0)
    for server in found["servers"]:
        assert server["healthy"] == (server["name"] != f"{gone}.global")
        assert server["healthy"] == (server["stable_since_ns"] == before[server["name"]])
    assert found["voters"][-1] == world.ids[gone]


def test_removed_server_leaves_the_health_report_immediately() -> None:
    world = World(3, seed=1)
    gone = followers(world)[0]
    world.run(2 * CHECK_INTERVAL_S)
    assert change(world, **{gone: REMOVE}).kind == OK
    assert f"{gone}.global" not in {server["name"] for server in autopilot_status(world)["servers"]}


@pytest.mark.parametrize("seed", range(1, 6))
def test_new_leader_is_healthy_as_soon_as_it_is_ready(seed: int) -> None:
    """A leadership transfer alone must not trigger an alert."""
    world = World(3, seed=seed)
    old, new = elected(world), followers(world)[0]
    world.run(2 * CHECK_INTERVAL_S)
    assert world.request(old, TransferLeadership(world.ids[new])).kind == OK
    assert world.request(new, Query(("autopilot",))).kind == OK  # a linearizable read, as the operator API sends it
    assert world.leader() == new
    assert world.request(new, ReadStatus(leader=True)).value["autopilot"]["healthy"]


# votes


def test_non_voter_is_promoted_after_stabilization_time() -> None:
    world = with_a_non_voter()
    world.run(STABLE_S - CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3"}
    (promotion,) = (wish for wish in autopilot_status(world)["wishes"])
    assert promotion["does"] == "promote"
    assert "ServerStabilizationTime" in promotion["held_back"]
    assert why_autopilot(world)[-1].startswith(
        "Autopilot plans to promote n4.global, but not yet: it has been healthy "
    )
    world.run(3 * CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3", "n4"}
    heal_and_verify(world)


def test_silence_restarts_the_stabilization_time() -> None:
    world = with_a_non_voter()
    world.run(STABLE_S - CHECK_INTERVAL_S)
    world.isolate("n4")
    world.run(2 * CHECK_INTERVAL_S)  # it checks at intervals, and notices nothing in between
    world.heal()
    world.run(STABLE_S - CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3"}
    world.run(4 * CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3", "n4"}


def test_new_leader_restarts_the_stabilization_time() -> None:
    world = with_a_non_voter()
    world.run(STABLE_S - CHECK_INTERVAL_S)
    old = elected(world)
    world.crash(old)
    assert elected(world) != old
    world.restart(old)
    world.run(STABLE_S - CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3"}
    world.run(3 * CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3", "n4"}


def test_core_refuses_to_promote_a_lagging_server() -> None:
    world = World(3, seed=1, node_settings=AUTOPILOT_ENABLED, settings=Settings(max_append_entries=1))
    configure(world, max_trailing_logs=1 << 20, server_stabilization_time_ns=0)
    world.add("n4")
    assert change(world, n4=LEARNER).kind == OK
    (host,) = (host for name, host in world.hosts.items() if name == world.leader())
    assert host.node is not None
    host.node.raft.progress[world.ids["n4"]].catch_up.last_was_short = False
    host.node.raft.progress[world.ids["n4"]].catch_up.goal = 1 << 40  # the round never ends
    world.run(2 * CHECK_INTERVAL_S)
    assert voters(world) == {"n1", "n2", "n3"}
    assert "entries behind" in autopilot_status(world)["wishes"][0]["held_back"]


# clean-up


def test_one_dead_server_of_five_is_removed() -> None:
    world = World(5, seed=1, node_settings=AUTOPILOT_ENABLED)
    gone = followers(world)[0]
    world.crash(gone)
    world.run(DEAD_AFTER_S - CHECK_INTERVAL_S)
    assert gone in members(world)
    world.run(2 * CHECK_INTERVAL_S + 1)
    assert members(world) == [name for name in world.names if name != gone]
    heal_and_verify(world, retire=True)


def test_two_dead_servers_of_five_are_removed_one_at_a_time() -> None:
    asked: list[Any] = []

    def note(event: Event) -> None:
        if event.kind == REQUEST:
            asked.append(event.subject[1])

    world = World(5, seed=2, node_settings=AUTOPILOT_ENABLED, observers=[note])
    one, other = followers(world)[:2]
    world.crash(one)
    world.crash(other)
    world.run(SOON_S + CHECK_INTERVAL_S)
    assert voters(world) == set(world.names) - {one, other}
    assert [len(request.changes) for request in asked] == [1, 1]
    heal_and_verify(world, retire=True)


def test_two_dead_servers_of_three_are_not_removed() -> None:
    world = World(3, seed=1, node_settings=AUTOPILOT_ENABLED, settings=Settings(check_quorum=False))
    one, other = followers(world)
    leader = elected(world)
    world.run(1)
    world.crash(one)
    world.crash(other)
    world.run(4 * SOON_S)
    assert leading(world).config_index == 1
    held = "2/3 voters are dead, but at most 1 can be removed."
    assert why_autopilot(world)[-2:] == [
        f"Autopilot plans to remove {name}.global, but not yet: {held}" for name in sorted((one, other))
    ]
    world.restart(one)
    assert world.run_until(lambda: converged(world) or world.leader() != leader, 5)
    world.run(SOON_S)  # now it is one dead of three
    assert members(world) == sorted({leader, one})


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"min_quorum": 5}, "MinQuorum"),
        ({"cleanup_dead_servers": False}, "CleanupDeadServers"),
    ],
)
def test_configuration_can_prevent_dead_server_removal(fields: dict[str, Any], reason: str) -> None:
    world = World(5, seed=1, node_settings=AUTOPILOT_ENABLED)
    configure(world, **fields)
    gone = followers(world)[0]
    world.crash(gone)
    world.run(2 * SOON_S)
    assert members(world) == sorted(world.names)
    (removal,) = autopilot_status(world)["wishes"]
    assert reason in removal["held_back"]
    configure(world)
    world.run(2 * CHECK_INTERVAL_S)
    assert gone not in members(world)


def test_dead_non_voter_is_also_removed() -> None:
    world = with_a_non_voter()
    world.run(1)
    world.crash("n4")
    world.run(SOON_S)
    assert members(world) == ["n1", "n2", "n3"]


def test_flapping_server_is_not_removed_early() -> None:
    world = World(3, seed=1, node_settings=AUTOPILOT_ENABLED)
    flapping = followers(world)[0]
    for _ in range(5):
        world.crash(flapping)
        world.run(DEAD_AFTER_S - 1)
        world.restart(flapping)
        world.run(1)
    assert members(world) == ["n1", "n2", "n3"]
    world.crash(flapping)
    world.run(SOON_S)
    assert flapping not in members(world)


def test_new_leader_waits_before_it_removes_dead_servers() -> None:
    world = World(5, seed=1, node_settings=AUTOPILOT_ENABLED)
    old = elected(world)
    gone = followers(world)[0]
    world.crash(gone)
    world.run(DEAD_AFTER_S - 1)
    world.crash(old)
    elected(world)
    world.run(DEAD_AFTER_S - CHECK_INTERVAL_S)
    assert members(world) == sorted(world.names)
    world.run(2 * CHECK_INTERVAL_S + 2)
    assert gone not in members(world)


@pytest.mark.parametrize("how", ["paused", "jumped"])
def test_leader_removes_no_server_after_its_own_pause(how: str) -> None:
    world = World(1, seed=1, node_settings=AUTOPILOT_ENABLED)  # a single server always has a quorum
    elected(world)
    world.add("n2")
    assert change(world, n2=LEARNER).kind == OK
    world.run(3)
    if how == "paused":
        world.pause("n1")
        world.run(2 * DEAD_AFTER_S)
        world.resume("n1")
    else:
        world.set_clock("n1", jump_s=2 * DEAD_AFTER_S)
    world.run(2 * CHECK_INTERVAL_S)
    assert members(world) == ["n1", "n2"]


def test_membership_does_not_change_without_autopilot() -> None:
    world = World(3, seed=1, node_settings=NodeSettings(dead_after_s=DEAD_AFTER_S))
    gone = followers(world)[0]
    world.crash(gone)
    world.run(2 * SOON_S)
    assert members(world) == ["n1", "n2", "n3"]
    assert why_autopilot(world)[-2:] == [
        f"Autopilot plans to remove {gone}.global.",
        "Autopilot is disabled on this server, so it won't make these changes.",
    ]


# its configuration


def test_configuration_survives_snapshots_restarts_and_a_new_leader() -> None:
    world = World(3, seed=1, node_settings=NodeSettings(snapshot_threshold_entries=5, trailing_entries=2))
    late = followers(world)[0]
    world.crash(late)
    changed = configure(world, min_quorum=3)
    for number in range(20):
        assert world.request(elected(world), put("key", str(number))).kind == OK
    world.restart(late)  # is sent a snapshot
    assert world.run_until(lambda: converged(world), 10)
    for name in world.names:
        world.crash(name)
    for name in world.names:
        world.restart(name)
    elected(world)
    for name in world.names:
        config = world.request(name, Query(("autopilot",))).value
        assert (config["min_quorum"], config["create_index"], config["modify_index"]) == (3, 1, changed)


@pytest.mark.parametrize("seed", range(6))
def test_autopilot_keeps_every_invariant_during_crashes(seed: int) -> None:
    """Servers crash and come back for a while, and all invariants are checked."""
    world = World(5, seed=seed, node_settings=NodeSettings(autopilot=True, dead_after_s=2))
    configure(world, min_quorum=3)
    for number in range(6):
        elected(world)
        victims = members(world)
        victim = victims[(seed + number) % len(victims)]
        world.crash(victim)
        world.run(3 + number % 3 * 2)
        world.restart(victim)
        world.run(2)
        assert len(voters(world)) >= 3
    heal_and_verify(world, retire=True)


def test_promotion_and_a_removal_do_not_overlap() -> None:
    world = with_a_non_voter()
    gone = followers(world)[0]
    world.run(STABLE_S - DEAD_AFTER_S)
    world.crash(gone)
    world.run(SOON_S + STABLE_S)
    assert voters(world) == {"n1", "n2", "n3", "n4"} - {gone}
    assert change(world, n4=VOTER).kind != OK  # it changes nothing: it has a vote


def test_initial_configuration_is_used_until_an_operator_changes_it() -> None:
    first = AutopilotConfig(min_quorum=5, cleanup_dead_servers=False)
    world = World(3, seed=1, node_settings=NodeSettings(first_autopilot=first))

    def config() -> dict[str, Any]:
        found: dict[str, Any] = world.request(elected(world), Query(("autopilot",))).value
        return found

    assert world.run_until(lambda: config()["min_quorum"] == 5, 10)
    assert config()["cleanup_dead_servers"] is False
    changed = configure(world)  # to the defaults
    world.crash(elected(world))
    elected(world)
    world.run(3 * CHECK_INTERVAL_S)
    assert (config()["min_quorum"], config()["modify_index"]) == (0, changed)


def test_slow_server_stays_a_member() -> None:
    """Its disk takes at least a second to sync, and every reply waits for a sync."""
    world = World(3, seed=1, node_settings=AUTOPILOT_ENABLED)
    slow, _ = followers(world)
    world.disk(slow).slow(6000)
    reports = []
    for _ in range(1000):
        world.submit(elected(world), put("a", "b"))
        world.run(0.01)
        reports += [server for server in autopilot_status(world)["servers"] if server["id"] == world.ids[slow]]
    assert slow in voters(world)
    assert all(report["alive"] for report in reports)
    assert 0.6 < max(report["last_contact_s"] for report in reports) < DEAD_AFTER_S


def test_deposed_leader_does_not_forward_its_removal():
    world = World(5, seed=1, settings=Settings(check_quorum=False), node_settings=AUTOPILOT_ENABLED)
    old = elected(world)
    unreachable = followers(world)[0]
    world.isolate(unreachable)
    router = world.hosts[old].node.router
    assert world.run_until(lambda: bool(router.jobs.open), SOON_S)
    world.heal()
    world.isolate(old)
    assert world.run_until(lambda: world.leader() not in (None, old), 5)
    assert router.jobs.open
    world.heal()
    world.run(SOON_S)
    assert unreachable in members(world)

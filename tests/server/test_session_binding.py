"""Two histories never issue the same session ID, and no member gets a registration that it can't apply."""

from __future__ import annotations

import msgpack

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, settle
from raftsim.machine.base import at_once
from raftsim.machine.session_table import FIRST_BOUND_ID
from raftsim.machine.sessions import UNKNOWN_SESSION, bound_register_command, register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.server.requests import OK, Command, ReadState
from raftsim.sim.world import World
from raftsim.trace.command_text import as_sent
from tests.server.harness import acknowledge, leader_of_three

REGISTER = Command(register_command(5))  # what the clients of every release send


def register(world: World, name: str = "") -> int:
    outcome = world.ask(name or elected(world), REGISTER)
    assert outcome.kind == OK
    return int(outcome.value["value"])


def restart(world: World, name: str, peer_protocol: int) -> None:
    world.stop(name)
    world.set_peer_protocol(name, peer_protocol)
    world.restart(name)
    elected(world)
    world.run(1.0)


def test_rebuilt_cluster_does_not_know_the_old_clusters_sessions() -> None:
    old, rebuilt = World(3, seed=1), World(3, seed=2)
    elected(old)
    elected(rebuilt)
    old_ids = {register(old, name) for name in old.names}
    new_ids = {register(rebuilt, name) for name in rebuilt.names}
    assert len(old_ids | new_ids) == 6
    for id in old_ids:
        outcome = rebuilt.ask("n1", Command(session_command(id, 1, put("app", "x").data)))
        assert outcome.value == {"outcome": "refused", "reason": UNKNOWN_SESSION}
    settle(rebuilt)


def test_sessions_are_bound_once_the_last_server_is_upgraded() -> None:
    world = World(3, seed=3, peer_protocol=8)
    first = register(world)
    write = Command(session_command(first, 1, put("app", "x").data))
    result = world.ask(elected(world), write).value
    for name in world.names:
        assert all(register(world, asked) < FIRST_BOUND_ID for asked in world.names)
        restart(world, name, PEER_PROTOCOL)
    assert register(world) >= FIRST_BOUND_ID
    assert world.ask(elected(world), write).value == result
    settle(world)


def test_member_that_was_never_seen_may_be_old() -> None:
    assert register(World(3, seed=2, down=["n3"])) < FIRST_BOUND_ID


def test_member_that_was_never_seen_is_not_old_after_a_recovery() -> None:
    world = World(3, seed=2, down=["n3"])
    register(world)
    world.run(1.0)
    for name in ("n1", "n2"):
        world.crash(name)
    for name in ("n1", "n2"):
        world.write_peers_json(name, dict.fromkeys(world.names, True))
    world.restart("n1")
    world.restart("n2")
    assert register(world) >= FIRST_BOUND_ID


def test_sessions_stay_bound_after_a_restart_without_one_member() -> None:
    for threshold in (3, 1000):
        world = World(3, seed=4, node_settings=NodeSettings(snapshot_threshold_entries=threshold))
        register(world)
        world.run(1.0)
        for name in world.names:
            world.crash(name)
        world.restart("n1")
        world.restart("n2")
        assert register(world, "n1") >= FIRST_BOUND_ID  # sent before there's a leader


def test_archive_with_bound_sessions_is_valid_for_earlier_releases() -> None:
    """They restore only tables that have format 1, in which no ID exceeds the index of the session's last use."""
    world = World(1)
    id = register(world)
    state = b"".join(world.ask(elected(world), ReadState()).value.parts)
    unpacker = msgpack.Unpacker()
    unpacker.feed(state)
    header, row = next(unpacker), next(unpacker)
    assert (header, row[0]) == (["sessions", 1, 1], id)
    assert id <= row[2] < 1 << 63
    machine = standard_machine()
    at_once(machine.restore([state]))
    assert machine.query(("session", id))["used"] == 3


def test_state_machine_without_sessions_gets_the_command_unchanged() -> None:
    station = leader_of_three()
    station.node.continuity.upgraded = True
    station.ask(REGISTER)
    station.sync()
    acknowledge(station)
    assert station.machine.commands == [REGISTER.data]


def test_checkers_recognize_a_bound_registration() -> None:
    assert as_sent(bound_register_command(REGISTER.data, "history")) == REGISTER.data

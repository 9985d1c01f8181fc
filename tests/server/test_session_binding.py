"""Two histories never issue the same session ID, and no member gets a registration that it can't apply."""

import msgpack
import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.base import run_to_completion
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.session_table import FIRST_BOUND_ID
from raftsim.machine.sessions import (
    REGISTER_PREFIX,
    UNKNOWN_SESSION,
    bound_register_command,
    register_command,
    session_command,
)
from raftsim.machine.standard import standard_machine
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PEER_PROTOCOL, Known, PeerInfo
from raftsim.server.requests import OK, Command, ReadState
from raftsim.server.session_binding import SessionBinding
from raftsim.sim.world import World
from raftsim.trace.command_text import as_sent
from tests.server.harness import acknowledge, leader_of_three

REGISTER = Command(register_command(5))  # what the clients of every release send


def register(world: World, name: str = "") -> int:
    outcome = world.request(name or elected(world), REGISTER)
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
        outcome = rebuilt.request("n1", Command(session_command(id, 1, put("app", "x").data)))
        assert outcome.value == {"outcome": "refused", "reason": UNKNOWN_SESSION}
    heal_and_verify(rebuilt)


def test_sessions_are_bound_once_the_last_server_is_upgraded() -> None:
    world = World(3, seed=3, peer_protocol=8)
    first = register(world)
    write = Command(session_command(first, 1, put("app", "x").data))
    result = world.request(elected(world), write).value
    for name in world.names:
        assert all(register(world, asked) < FIRST_BOUND_ID for asked in world.names)
        restart(world, name, PEER_PROTOCOL)
    assert register(world) >= FIRST_BOUND_ID
    assert world.request(elected(world), write).value == result
    heal_and_verify(world)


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
    state = b"".join(world.request(elected(world), ReadState()).value.parts)
    unpacker = msgpack.Unpacker()
    unpacker.feed(state)
    header, row = next(unpacker), next(unpacker)
    assert (header, row[0]) == (["sessions", 1, 1], id)
    assert id <= row[2] < 1 << 63
    machine = standard_machine()
    run_to_completion(machine.restore([state]))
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


BOUND = bound_register_command(REGISTER.data, "history")


def binding(protocols: dict[str, int], *, cluster_id: str = "history", upgraded: bool = False) -> SessionBinding:
    """Create the binding for leader a, whose term starts at index 2."""
    machine = WithContinuity(standard_machine(), None)
    machine.upgraded = upgraded
    known = {id: Known(PeerInfo(id, id, id, 3, peer_protocol=protocol)) for id, protocol in protocols.items()}
    return SessionBinding(leader_of_three().node.raft, machine, known, "history", cluster_id)


@pytest.mark.parametrize(("applied", "expected"), [(1, None), (2, REGISTER.data), (3, REGISTER.data)])
def test_leader_applies_earlier_terms_before_proposing_an_unbound_session(applied: int, expected: bytes | None) -> None:
    assert binding({"a": 9, "b": 9}).to_propose(REGISTER.data, applied) == expected


def test_member_of_a_later_release_is_upgraded() -> None:
    assert binding({"a": 9, "b": 9, "c": 10}).to_propose(REGISTER.data, 1) == BOUND


@pytest.mark.parametrize("cluster_id", ["another", "original"])
def test_new_history_binds_without_contacting_members(cluster_id: str) -> None:
    assert binding({"a": 9}, cluster_id=cluster_id).to_propose(REGISTER.data, 1) == BOUND


def test_downgraded_leader_does_not_bind() -> None:
    assert binding({"a": 8}, upgraded=True).to_propose(REGISTER.data, 2) == REGISTER.data


def test_command_that_only_resembles_a_registration_is_unchanged() -> None:
    data = REGISTER_PREFIX + b"custom"
    assert binding({"a": 9}, upgraded=True).to_propose(data, 2) == data

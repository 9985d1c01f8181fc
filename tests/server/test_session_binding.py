"""Two histories never issue the same session ID."""

import msgpack

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.machine.base import run_to_completion
from raftsim.machine.session_table import FIRST_BOUND_ID
from raftsim.machine.sessions import (
    REGISTER_PREFIX,
    UNKNOWN_SESSION,
    bind_registration,
    bound_register_command,
    register_command,
    session_command,
)
from raftsim.machine.standard import standard_machine
from raftsim.server.requests import OK, Command, ReadState
from raftsim.sim.world import World
from raftsim.trace.command_text import as_sent
from tests.server.harness import acknowledge, leader_of_three

REGISTER = Command(register_command(5))  # what the clients of every release send


def register(world: World, name: str = "") -> int:
    outcome = world.request(name or elected(world), REGISTER)
    assert outcome.kind == OK
    return int(outcome.value["value"])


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


def test_session_is_bound_although_a_member_was_never_seen() -> None:
    assert register(World(3, seed=2, down=["n3"])) >= FIRST_BOUND_ID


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
    station.ask(REGISTER)
    station.sync()
    acknowledge(station)
    assert station.machine.commands == [REGISTER.data]


def test_checkers_recognize_a_bound_registration() -> None:
    assert as_sent(bound_register_command(REGISTER.data, "history")) == REGISTER.data


def test_command_that_only_resembles_a_registration_is_unchanged() -> None:
    data = REGISTER_PREFIX + b"custom"
    assert bind_registration(data, "history", standard_machine()) == data

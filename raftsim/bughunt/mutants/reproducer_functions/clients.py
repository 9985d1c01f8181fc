"""Reproducers for mutants that affect deletions and client sessions."""

from random import Random
from typing import Any

from raftsim.bughunt.mutants.reproducer_functions.cluster_setup import write
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.check import Map
from raftsim.check.client_history.client_guarantees import exactly_once
from raftsim.check.violation import InvariantViolated
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.variable_commands import delete_command
from raftsim.machine.variables import put_command
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command, Query
from raftsim.sim.workload import Mix, Script
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged

FREQUENT_SNAPSHOTS = NodeSettings(snapshot_threshold_entries=10, trailing_entries=0)


def variable_deleted_while_isolated(seed: int) -> None:
    """Delete a variable while a follower is isolated, then have the follower catch up from a snapshot."""
    world = World(3, seed=seed, node_settings=FREQUENT_SNAPSHOTS)
    _request_ok(world, put("doomed", "here"))
    _isolate_follower(world)
    _request_ok(world, Command(delete_command("default", "doomed", None)))
    _catch_up_from_snapshot(world)
    write(world, 20)  # make every server take a snapshot
    heal_and_verify(world)


def session_restored_from_snapshot(seed: int) -> None:
    """Keep using a session that one follower has only learned about from a snapshot."""
    world = World(3, seed=seed, node_settings=FREQUENT_SNAPSHOTS)
    _isolate_follower(world)
    session = _request_ok(world, Command(register_command(0)))["value"]
    _catch_up_from_snapshot(world)
    command = put_command("default", "key/session", {"value": "in a session"}, None, 0)
    _request_ok(world, Command(session_command(session, 1, command)))
    write(world, 20)  # make every server take a snapshot
    heal_and_verify(world)


def command_retried(seed: int) -> None:
    """Lose the response to Alice's write, let Bob read and overwrite the value, and then retry Alice's write."""
    world = World(3, seed=seed)
    alice, bob = (Script(name, Mix(), Random(seed)) for name in ("alice", "bob"))
    session = _request_ok(world, Command(register_command(0)))["value"]
    alice_write, plain_request = alice.put("key", world.now)
    command = Command(session_command(session, 1, plain_request.data))
    _request_ok(world, command)
    history = []
    for step in (bob.get, bob.put):
        operation, request = step("key", world.now)
        bob.answered(operation, _request_ok(world, request), world.now)
        history.append(operation)
    alice.answered(alice_write, _request_ok(world, command)["value"], world.now)
    for violation in exactly_once([*history, alice_write], Map()):
        raise InvariantViolated(violation)
    heal_and_verify(world)


def _isolate_follower(world: World) -> None:
    leader = elected(world)
    assert world.run_until(lambda: converged(world), 10)
    world.isolate(next(name for name in world.names if name != leader))


def _catch_up_from_snapshot(world: World) -> None:
    write(world, 20)
    world.run(0.1)  # wait for the snapshot to be saved
    world.heal()
    assert world.run_until(lambda: converged(world), 10)


def _request_ok(world: World, request: Command | Query) -> Any:
    outcome = world.request(elected(world), request)
    assert outcome.kind == OK, outcome
    return outcome.value

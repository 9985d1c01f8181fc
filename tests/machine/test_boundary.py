"""Only a failure that may have changed the state stops a server."""

import json
import traceback
from asyncio import CancelledError
from contextlib import suppress
from dataclasses import dataclass

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.machine import InvalidRequest, UnreadableState, run_to_completion
from raftsim.machine.boundary import Boundary
from raftsim.machine.plain_class import adapted
from raftsim.machine.results import Unsendable
from raftsim.machine.sessions import Sessions, register_command, session_command
from raftsim.raft.errors import ProtocolViolation
from raftsim.replicated import Replicated, command, query
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import Command, Query, RenewLock
from raftsim.server.storage.errors import StorageError
from raftsim.sim.reference_machine import Reference
from raftsim.sim.world import World
from tests.depth import scaled
from tests.embed.journal import Journal
from tests.machine.tickets import Tickets
from tests.replicated.banks import Bank

EARLY = NodeSettings(snapshot_threshold_entries=4, trailing_entries=0)
ERRORS = [KeyError, ValueError, StopIteration, InvalidRequest, UnreadableState, StorageError, ProtocolViolation]
HARMLESS = {"check_command", "query", "snapshot", "snapshot part"}


def run_with_failure(seed, failing_call, error):
    """Raise `error` at one call into the state machine. Return the calls, the commands' outcomes, and the world."""
    calls = []

    def enter(name):
        calls.append(name)
        if len(calls) - 1 == failing_call:
            raise error("planted")

    class Failing(Tickets):
        def check_command(self, _data):
            enter("check_command")

        def apply(self, index, data):
            enter("apply")
            return super().apply(index, data)

        def query(self, _query):
            enter("query")
            return self.sold

        def snapshot(self):
            enter("snapshot")
            return (enter("snapshot part") or part for part in super().snapshot())

        def restore(self, state):
            enter("restore")
            return super().restore(state)

        def replace(self, _index, state):
            enter("replace")
            return super().restore(state)

    world = World(3, seed=seed, machine=lambda: Sessions(Failing()), strict=False, node_settings=EARLY)
    outcomes = []
    for name in world.names:
        if len(world.alive) == 3:
            outcomes.append(world.request(name, Command(b"sell")).kind)
            world.request(name, Query((), stale=name == "n2"))
    world.request("n1", RenewLock("default", "path", "id"))
    world.restore("n1", Sessions(Tickets()).snapshot())
    world.run(0.2)
    if len(world.alive) == 3:
        world.stop("n3")
        world.restart("n3")
        world.run(0.2)
    return calls, outcomes, world


@pytest.mark.parametrize("error", [*ERRORS, SystemExit])
@settings(max_examples=scaled(3))
@given(seed=st.integers(0, 1000))
def test_an_exception_at_every_call(seed, error):
    calls, _, _ = run_with_failure(seed, None, error)
    assert set(calls) == {*HARMLESS, "apply", "restore", "replace"}
    for number, call in enumerate(calls):
        _, outcomes, world = run_with_failure(seed, number, error)
        if call in HARMLESS or (call == "replace" and issubclass(error, ValueError)):
            assert len(world.alive) == 3, call
        else:
            assert len(world.alive) == 2, call
            assert "at index" in world.violations[0].sentence
            assert "restart this server" in world.violations[0].sentence
        if call == "check_command":
            assert sorted(outcomes) == ["ok", "ok", "refused"]
        elif call in HARMLESS:
            assert outcomes == ["ok"] * 3


@given(error=st.sampled_from([*ERRORS, SystemExit, RecursionError, MemoryError, CancelledError]), stale=st.booleans())
def test_no_exception_in_a_read_of_a_plain_class_stops_a_server(error, stale):
    def enter(place, failing):
        if place == failing:
            raise error("planted")

    @dataclass
    class Argument:
        failing: str

        def __post_init__(self):
            enter("argument", self.failing)

    @dataclass
    class Result:
        failing: str

        def __post_init__(self):
            enter("result", self.failing)

    class Failing(Bank):
        @query
        def read(self, argument: Argument) -> Result:
            enter("method", argument.failing)
            result = Result("")
            result.failing = argument.failing
            return result

    world = World(1, machine=lambda: adapted(Failing()), strict=False)
    for place in ("argument", "method", "result", "nowhere"):
        call = "read " + json.dumps({"argument": {"failing": place}})
        outcome = world.request("n1", Query(("call", call), stale=stale))
        assert outcome.ok if place == "nowhere" else outcome.kind == "refused" and "planted" in outcome.detail


@pytest.mark.parametrize("error", ERRORS)
@pytest.mark.parametrize("is_declared", [True, False])
def test_only_a_declared_exception_rejects_a_command(error, is_declared):
    @dataclass
    class Rejecting(Replicated):
        @command(raises=error if is_declared else ())
        def fail(self) -> None:
            raise error(object())

    world = World(1, machine=lambda: adapted(Rejecting()), strict=False)
    outcome = world.request("n1", Command(b"fail"))
    assert (outcome.kind, bool(world.alive)) == ("ok" if is_declared else "unknown", is_declared)
    assert is_declared or "Rejecting.fail at" in world.violations[0].sentence


@pytest.mark.parametrize("result", [{1: 2}, {1: 2, "a": 3}, {1}, 1 << 64])
def test_a_command_with_a_bad_result_is_applied_once(result):
    class Bad(Tickets):
        def apply(self, index, data):
            super().apply(index, data)
            return result

    machine = Sessions(Bad())
    machine.apply(1, register_command(0))
    for index in (2, 3):
        assert isinstance(machine.apply(index, session_command(1, 1, b"sell")), Unsendable)
        run_to_completion(machine.restore(machine.snapshot()))
    assert machine.query(("sold",)) == 1
    with pytest.raises(InvariantBroken, match="isn't plain data"):
        Cluster.simulated(machine=Bad).command(b"sell", within=5)


def test_a_disk_error_is_not_blamed_on_the_state_machine():
    def unreadable():
        yield b"["
        raise StorageError("bad checksum")

    with pytest.raises(StorageError):
        run_to_completion(Boundary(Tickets(), None, copies_results=False).restore(unreadable()))


def test_a_simulated_result_is_a_copy():
    world = World(1, machine=Journal)
    before = world.request("n1", Query(())).value
    world.request("n1", Command(b"a"))
    assert before["lines"] == []


def test_a_simulated_failure_has_the_traceback():
    with pytest.raises(InvariantBroken, match=r"Journal\.apply at journal\.py") as raised:
        Cluster.simulated(machine=Journal).command(b"\xff", within=5)
    assert "self.lines.append(data.decode())" in "".join(traceback.format_exception(raised.value))


def test_a_lazy_snapshot_is_explained():
    class Lazy(Journal):
        def snapshot(self):
            yield json.dumps(self.lines).encode()

    cluster = Cluster.simulated(machine=Lazy)
    with pytest.raises(InvariantBroken, match="must copy the state"):
        all(cluster.command(b"a", within=5).ok for _ in range(100))


@pytest.mark.parametrize("fails_if_restored", [True, False])
def test_a_query_that_fails_on_only_some_replicas_is_reported(fails_if_restored):
    class Uneven(Tickets):
        is_restored = False

        def restore(self, state):
            self.is_restored = True
            return super().restore(state)

        def query(self, _query):
            return 1 / (self.is_restored != fails_if_restored)

    reports = []
    replica = Reference(Uneven, lambda _, message: reports.append(message)).compared("n1")
    run_to_completion(replica.restore(Uneven().snapshot()))
    replica.apply(1, b"sell")
    with suppress(ZeroDivisionError):
        replica.query(())
    assert "Uneven.query at" in reports[0]

"""Tests for the `Machine` protocol. Add new state machines to MACHINES."""

from collections.abc import Callable, Iterable
from types import SimpleNamespace
from typing import Any

import msgpack
import msgpack.fallback
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.acl_commands import (
    bootstrap_command,
    create_command,
    delete_policies_command,
    put_policy_command,
    update_command,
)
from raftsim.machine.acl_commands import delete_command as acl_delete_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.acl_records import Token
from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.machine.base import (
    Change,
    EventSource,
    InvalidRequest,
    Machine,
    run_to_completion,
    sample_requests,
    take_bytes,
)
from raftsim.machine.locks import Locks, acquire_command, lock_service, release_command
from raftsim.machine.scheduler_config import ALGORITHMS, SCHEDULER, SchedulerConfig
from raftsim.machine.sessions import Sessions, close_command, register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import delete_command, put_command
from raftsim.machine.variables import Variables
from tests.machine.helpers import REPLACED, Heard, cut, state

Factory = Callable[[], Machine]

NAMES = st.sampled_from(["a", "b", "a/b", "~"])
TIMES = st.integers(0, 2**63 - 1)
VARIABLES = st.builds(
    put_command, NAMES.filter(str.isalpha), NAMES, st.dictionaries(NAMES, NAMES), st.none() | st.integers(0, 9), TIMES
) | st.builds(delete_command, NAMES.filter(str.isalpha), NAMES, st.none())
RULES = [
    read_rules(text)
    for text in (
        "",
        'agent { policy = "read" }',
        'namespace "*" { variables { path "*" { capabilities = ["read"] } } }',
    )
]
LOCKS = st.builds(acquire_command, NAMES, NAMES) | st.builds(release_command, NAMES, NAMES)


def in_sessions(commands: st.SearchStrategy[bytes]) -> st.SearchStrategy[bytes]:
    ids = st.sampled_from([1, 1, 1, 2, 100])  # a session's ID is the index at which it was registered
    own = st.builds(register_command, TIMES) | st.builds(close_command, ids)
    return st.builds(session_command, ids, st.integers(1, 4), commands) | own | commands


def with_autopilot(commands: st.SearchStrategy[bytes]) -> st.SearchStrategy[bytes]:
    configs = st.builds(AutopilotConfig, st.integers(-9, 9), st.integers(-9, 9), st.booleans(), st.integers(0, 9))
    schedulers = st.builds(SchedulerConfig, st.sampled_from(ALGORITHMS), st.booleans())
    cas = st.none() | st.integers(0, 9)
    return commands | st.builds(set_command, configs, cas) | st.builds(SCHEDULER.command, schedulers, cas)


def with_access(commands: st.SearchStrategy[bytes]) -> st.SearchStrategy[bytes]:
    uuids, names = st.sampled_from([f"{n}1111111-2222-3333-4444-555555555555" for n in "abcd"]), st.sampled_from("pqr")
    types, times, few = st.sampled_from(["client", "management"]), st.integers(0, 9), st.lists(names, max_size=2)
    token = st.builds(
        Token, uuids, uuids, NAMES, types, few.map(tuple), st.booleans(), times, times, times, st.just(0), st.just(0)
    )
    return (
        commands
        | st.builds(bootstrap_command, st.integers(0, 3), uuids, uuids, times)
        | st.builds(create_command, token)
        | st.builds(update_command, uuids, NAMES, types, few, st.booleans())
        | st.builds(acl_delete_command, st.lists(uuids, max_size=2))
        | st.builds(put_policy_command, names, NAMES, NAMES, st.sampled_from(RULES))
        | st.builds(delete_policies_command, few)
    )


MACHINES: dict[str, tuple[Factory, st.SearchStrategy[bytes]]] = {
    "variables": (Variables, VARIABLES),
    "locks": (Locks, LOCKS),
    "variables in sessions": (standard_machine, in_sessions(VARIABLES)),
    "locks in sessions": (lock_service, in_sessions(LOCKS)),
    "variables in sessions, with an autopilot": (
        lambda: WithAutopilot(standard_machine()),
        with_autopilot(in_sessions(VARIABLES)),
    ),
    "variables in sessions, with an autopilot and ACLs": (
        lambda: WithAcl(WithAutopilot(standard_machine())),
        with_access(with_autopilot(in_sessions(VARIABLES))),
    ),
}
each = pytest.mark.parametrize("name", MACHINES)


@st.composite
def command_lists(draw: st.DrawFn, name: str) -> list[bytes]:
    """Generate commands for a machine. If it has sessions, most lists start by storing a result in session 1."""
    commands = draw(st.lists(MACHINES[name][1], max_size=15))
    if commands and "sessions" in name:
        first = draw(LOCKS if "locks" in name else VARIABLES)
        return [register_command(1), session_command(1, 1, first), *commands]
    return commands


def apply_all(
    name: str, commands: Iterable[bytes], machine: Machine | None = None, index: int = 1
) -> tuple[Machine, Any]:
    machine = machine or MACHINES[name][0]()
    results = []
    for place, command in enumerate(commands, index):
        machine.check_command(command)
        results.append(machine.apply(place, command))
    return machine, results


@each
@given(data=st.data())
def test_results_and_snapshots_are_deterministic(name: str, data: st.DataObject) -> None:
    commands = data.draw(command_lists(name))
    (one, first), (two, second) = apply_all(name, commands), apply_all(name, commands)
    assert first == second
    assert state(one) == state(two)
    assert msgpack.unpackb(msgpack.packb(first)) == first  # plain data, which a client can be sent


@each
@given(data=st.data())
def test_restored_machine_behaves_like_the_original(name: str, data: st.DataObject) -> None:
    lists = command_lists(name)
    machine, _ = apply_all(name, data.draw(lists))
    other, _ = apply_all(name, data.draw(lists))  # all of this is replaced
    run_to_completion(other.restore(cut(state(machine), data.draw(st.lists(st.integers(0, 500), max_size=5)))))
    assert state(other) == state(machine)
    more = data.draw(lists)
    assert apply_all(name, more, machine, 100)[1] == apply_all(name, more, other, 100)[1]
    assert state(other) == state(machine)


@each
@given(data=st.data())
def test_restore_is_atomic(name: str, data: st.DataObject) -> None:
    """Also if the generator is closed before its last slice."""
    lists = command_lists(name)
    machine, _ = apply_all(name, data.draw(lists))
    before, after = state(machine), state(apply_all(name, data.draw(lists))[0])
    parts = cut(after, data.draw(st.lists(st.integers(0, 500), max_size=5)))
    count, slices = 0, machine.restore(parts)
    for _ in slices:
        count += 1
        assert state(machine) == before
    assert state(machine) == after
    assert count > 0
    other, _ = apply_all(name, data.draw(lists))
    before, slices = state(other), other.restore(parts)
    for _ in range(data.draw(st.integers(0, count))):
        next(slices)
    slices.close()
    assert state(other) == before


@each
@given(data=st.data())
def test_snapshot_excludes_later_commands(name: str, data: st.DataObject) -> None:
    lists = command_lists(name)
    machine, _ = apply_all(name, data.draw(lists))
    then, parts = state(machine), machine.snapshot()
    apply_all(name, data.draw(lists), machine, 100)
    assert b"".join(parts) == then


@each
@given(data=st.data())
def test_an_invalid_state_changes_nothing(name: str, data: st.DataObject) -> None:
    machine, _ = apply_all(name, data.draw(command_lists(name)))
    before = state(machine)
    corrupt = before[:-1] if data.draw(st.booleans()) else data.draw(st.binary(max_size=40))
    with pytest.raises(ValueError, match=r"."):
        run_to_completion(machine.restore([corrupt]))
    assert state(machine) == before
    with pytest.raises(ValueError, match=r"."):
        run_to_completion(machine.replace(100, [corrupt]))
    assert state(machine) == before


@each
@given(data=st.data())
def test_operator_restore_is_independent_of_previous_state(name: str, data: st.DataObject) -> None:
    """The machine then accepts commands at the next index, and its snapshots can be restored."""
    lists = command_lists(name)
    archive = state(apply_all(name, data.draw(lists), index=data.draw(st.sampled_from([1, 10_000])))[0])
    one, _ = apply_all(name, data.draw(lists))
    two, _ = apply_all(name, data.draw(lists))
    for machine in (one, two):
        run_to_completion(machine.replace(100, cut(archive, data.draw(st.lists(st.integers(0, 500), max_size=5)))))
    assert state(one) == state(two)
    more = data.draw(lists)
    assert apply_all(name, more, one, 101)[1] == apply_all(name, more, two, 101)[1]
    run_to_completion(two.restore([state(one)]))
    assert state(two) == state(one)


@each
@given(junk=st.binary(max_size=40))
def test_unknown_commands_and_queries_are_rejected(name: str, junk: bytes) -> None:
    machine = MACHINES[name][0]()
    with pytest.raises(InvalidRequest):
        machine.check_command(junk)
    with pytest.raises(InvalidRequest):
        machine.query(("no", "such", "query", junk))


@each
def test_restore_with_pure_python_msgpack(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Some platforms have no compiled msgpack. The Python one raises another error for a read beyond the end."""
    monkeypatch.setattr(msgpack, "Unpacker", msgpack.fallback.Unpacker)
    machine, _ = apply_all(name, [register_command(1)] if "sessions" in name else [])
    found = MACHINES[name][0]()
    run_to_completion(found.restore([state(machine)]))
    assert state(found) == state(machine)
    with pytest.raises(ValueError, match="state"):
        run_to_completion(found.restore([state(machine)[:-1]]))


# Events of machines: one for each change of the state, and one for each restore.


def attach_listener(machine: Any) -> Heard:
    heard = Heard()
    assert isinstance(machine, EventSource)
    machine.listen(heard)
    return heard


def put(path: str, cas: int | None = None, time: int = 7) -> bytes:
    return put_command("other", path, {"k": "secret"}, cas, time)


def expected_change(index: int, *, created: int, modified: int, deleted: bool = False) -> Change:
    metadata = {
        "CreateIndex": created,
        "CreateTime": 7,
        "ModifyIndex": modified,
        "ModifyTime": 7,
        "Namespace": "other",
        "Path": "a/b",
    }
    payload = {"Deleted": deleted, "Metadata": metadata}
    return Change(index, "Variable", "VariableUpdated", "a/b", "other", payload)


def test_variable_events_omit_items() -> None:
    heard = attach_listener(machine := Variables())
    machine.apply(3, put("a/b"))
    machine.apply(4, put("a/b", cas=3))
    machine.apply(6, delete_command("other", "a/b", 4))
    assert heard == [
        expected_change(3, created=3, modified=3),
        expected_change(4, created=3, modified=4),
        expected_change(6, created=3, modified=4, deleted=True),
    ]


def test_noop_command_emits_no_event() -> None:
    machine = Variables()
    machine.apply(3, put("a/b"))
    heard = attach_listener(machine)
    machine.apply(4, put("a/b", cas=2))
    machine.apply(5, delete_command("other", "a/b", 2))
    machine.apply(6, delete_command("other", "nobody", None))
    assert not heard


def test_events_do_not_alias_state() -> None:
    heard = attach_listener(machine := Variables())
    machine.apply(3, put("a/b"))
    heard[0].payload["Metadata"]["ModifyIndex"] = 99
    assert machine.query(("get", "other", "a/b"))["variable"]["ModifyIndex"] == 3


def test_a_restore_is_reported_after_its_last_slice() -> None:
    source = Variables()
    source.apply(3, put("a/b"))
    heard = attach_listener(machine := Variables())
    slices = machine.restore(source.snapshot())
    next(slices)
    assert not heard
    assert list(slices) == []
    assert heard == [REPLACED]
    run_to_completion(machine.replace(9, source.snapshot()))
    assert heard == [REPLACED, REPLACED]


def test_duplicate_session_command_emits_one_event() -> None:
    heard = attach_listener(machine := standard_machine())
    machine.apply(1, register_command(7))
    for index in (2, 3):
        machine.apply(index, session_command(1, 1, put("a/b")))
    assert heard == [expected_change(2, created=2, modified=2)]
    run_to_completion(machine.restore(machine.snapshot()))
    assert heard[1:] == [REPLACED]


def test_sessions_can_wrap_a_machine_without_events() -> None:
    assert not isinstance(Locks(), EventSource)
    assert attach_listener(Sessions(Locks())) == []


def test_sample_requests_are_split_into_commands_and_queries() -> None:
    assert sample_requests(Sessions(Locks())) == ([], [])
    assert sample_requests(SimpleNamespace(sample_requests=[("get",), b"put"])) == ([b"put"], [("get",)])
    with pytest.raises(ValueError, match="got 'text'"):
        sample_requests(SimpleNamespace(sample_requests=[b"put", "text"]))


@pytest.mark.parametrize(("size", "count"), [(-1, 0), (0, 0), (1, 1), (2, 1), (3, 3), (9, 4)])
def test_take_bytes_consumes_only_the_pieces_it_needs(size: int, count: int) -> None:
    pieces = [b"ab", b"", b"c", b"d"]
    rest = iter(pieces)
    assert (take_bytes(rest, size), list(rest)) == (pieces[:count], pieces[count:])

"""Tests for `WithContinuity`: the index offset, restore announcements, and their stored formats."""

import struct

import pytest

from raftsim.machine.base import InvalidRequest, run_to_completion
from raftsim.machine.continuity import WithContinuity, decode_prepare_restore, prepare_restore_command
from raftsim.machine.sessions import Sessions, bound_register_command, register_command
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command, put_command
from raftsim.machine.variables import Variables
from tests.machine.helpers import cut, state

PUT = put_command("default", "b", {}, None, 7)
EMPTY = state(Sessions(Variables()))


def new_machine(*commands: bytes) -> WithContinuity:
    inner = Sessions(Variables())
    machine = WithContinuity(inner, inner)
    for index, command in enumerate(commands, 2):
        machine.apply(index, command)
    return machine


def header(offset: int, min_index: int = 0, *, other_history: bool = False) -> bytes:
    return b"\xc1restore" + struct.pack(">QQ?", offset, min_index, other_history)


def announcement(min_index: int, flag: int = 1) -> bytes:
    return b"\xc1restore" + struct.pack(">QB", min_index, flag)


def acquire(holder: str) -> bytes:
    return acquire_command("default", "a", None, 7, holder, MIN_TTL_NS, 0)


@pytest.mark.parametrize(("min_index", "same_history"), [(1, True), (2**60, False)])
def test_command_format_is_stable(min_index: int, same_history: bool) -> None:
    command = prepare_restore_command(min_index, same_history=same_history)
    assert command == announcement(min_index, same_history)
    assert decode_prepare_restore(command) == (min_index, same_history)
    assert new_machine().check_command(command) is None


@pytest.mark.parametrize(
    "command",
    [
        announcement(0),
        announcement(2**60 + 1),
        announcement(1, 2),
        announcement(1, 255),
        announcement(256)[:-1],
        announcement(1) + b"\x00",
        b"unknown",
    ],
)
def test_invalid_commands_are_rejected(command: bytes) -> None:
    with pytest.raises(InvalidRequest):
        new_machine().check_command(command)


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        ([PUT, register_command(7)], b""),
        ([bound_register_command(register_command(7), "history")], header(0)),
        ([announcement(50)], header(0, 50)),
        ([announcement(50, 0), announcement(40)], header(0, 50, other_history=True)),
    ],
)
def test_snapshot_has_a_header_after_a_protocol_9_command(commands: list[bytes], expected: bytes) -> None:
    machine = new_machine(*commands)
    assert state(machine) == expected + b"".join(machine.archived_state())


@pytest.mark.parametrize("start", [b"", header(300, 501), header(2**59, 2**60, other_history=True)])
def test_snapshot_can_be_split_anywhere(start: bytes) -> None:
    snapshot = start + EMPTY
    for position in range(len(snapshot)):
        machine = new_machine(announcement(50, 0))
        run_to_completion(machine.restore(cut(snapshot, [position])))
        assert state(machine) == snapshot


def test_truncated_header_is_rejected() -> None:
    with pytest.raises(ValueError, match="truncated index offset"):
        run_to_completion(new_machine().restore([header(5)[:-1]]))


def test_restore_raises_the_offset_only_as_far_as_necessary() -> None:
    machine = new_machine()
    for log_index, min_index, expected in [(5, 3, 5), (11, 100, 100), (21, 50, 110), (31, 121, 121)]:
        machine.apply(log_index - 1, announcement(min_index))
        run_to_completion(machine.replace(log_index, [EMPTY]))
        assert machine.query(("list", "*", ""))["index"] == expected
        assert machine.apply(log_index + 2, PUT)["index"] == expected + 2


def test_failed_restore_consumes_the_announcement() -> None:
    machine = new_machine(announcement(100, 0))
    with pytest.raises(ValueError, match="state"):
        run_to_completion(machine.replace(5, [b"corrupt"]))
    assert state(machine) == header(0) + EMPTY


@pytest.mark.parametrize(
    ("commands", "holder"), [([], "archived"), ([announcement(1)], "current"), ([announcement(1, 0)], "restored-at-9")]
)
def test_announcement_determines_the_lock_holder(commands: list[bytes], holder: str) -> None:
    machine = new_machine(acquire("current"), *commands)
    run_to_completion(machine.replace(9, new_machine(acquire("archived")).archived_state()))
    assert machine.query(("get", "default", "a"))["variable"]["Lock"]["ID"] == holder

"""Snapshots of variables: a restore gives the same state, and an invalid snapshot changes nothing."""

from collections.abc import Iterable, Iterator
from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.base import run_to_completion
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command, delete_command, put_command, release_command
from raftsim.machine.variable_records import MAX_ITEMS_BYTES, Variable, count_variables, pack_state
from raftsim.machine.variables import Variables
from tests.machine.helpers import cut

SPACES = st.sampled_from(["default", "a", "b"])
PATHS = st.sampled_from(["a", "a/b", "a/c", "b", "~"])
ITEMS = st.dictionaries(st.text(max_size=3), st.text(max_size=3), max_size=3)
IDS = st.sampled_from(["one", "other"])
COMMANDS = st.lists(
    st.builds(put_command, SPACES, PATHS, ITEMS, st.none(), st.integers(0, 2**63 - 1))
    | st.builds(delete_command, SPACES, PATHS, st.none())
    | st.builds(acquire_command, SPACES, PATHS, ITEMS | st.none(), st.just(5), IDS, st.just(MIN_TTL_NS), st.just(0))
    | st.builds(release_command, SPACES, PATHS, st.just(5), IDS),
    max_size=20,
)
HEADER = ("variables", 2, 9, 2)
FIRST = ("a", "p", {"k": "v"}, 2, 100, 9, 200)
SECOND: tuple[Any, ...] = ("a", "q", {}, 3, 100, 3, 100)
LOCK: tuple[Any, ...] = ("held", 15_000_000_000, 0, 3)


def bytes_of(machine: Variables) -> bytes:
    return b"".join(machine.snapshot())


def machine_after(commands: Iterable[bytes], start: Variables | None = None, index: int = 2) -> Variables:
    machine = start or Variables()
    for place, command in enumerate(commands, index):
        machine.apply(place, command)
    return machine


def restored(state: Iterable[bytes]) -> Variables:
    machine = Variables()
    run_to_completion(machine.restore(state))
    return machine


def packed(*objects: object) -> bytes:
    return b"".join(msgpack.packb(plain) for plain in objects)


@given(COMMANDS, COMMANDS, COMMANDS, st.lists(st.integers(0, 600), max_size=8))
def test_a_restored_machine_has_the_same_state(
    commands: list[bytes], before: list[bytes], after: list[bytes], places: list[int]
) -> None:
    machine = machine_after(commands)
    other = machine_after(before)  # all of this is replaced
    run_to_completion(other.restore(cut(b"".join(machine.snapshot()), places)))
    for query in [("list", "*", ""), ("list", "a", "a/"), ("get", "default", "a")]:
        assert other.query(query) == machine.query(query)
    assert bytes_of(other) == bytes_of(machine)
    assert list(other.leases().items()) == list(machine.leases().items())
    # Further commands give equal results: the snapshot has all indexes.
    for index, command in enumerate(after, 100):
        assert other.apply(index, command) == machine.apply(index, command)
    assert other.query(("list", "*", "")) == machine.query(("list", "*", ""))
    assert bytes_of(other) == bytes_of(machine)


def test_the_order_of_items_does_not_matter() -> None:
    one, other = Variables(), Variables()
    one.apply(2, packed(("put", "a", "p", {"x": "1", "y": "2"}, None, 1)))
    other.apply(2, packed(("put", "a", "p", {"y": "2", "x": "1"}, None, 1)))
    assert list(one.snapshot()) == list(other.snapshot())


def large() -> Variables:
    """Some megabytes of state."""
    return machine_after(put_command("default", f"p/{n:03}", {"k": "x" * 50_000}, None, n) for n in range(80))


def test_snapshot_parts_are_about_one_megabyte() -> None:
    parts = list(large().snapshot())
    assert [len(part) >> 20 for part in parts] == [1, 1, 1, 0]
    assert max(len(part) for part in parts) < (1 << 20) + MAX_ITEMS_BYTES + 1000
    assert bytes_of(restored([b"".join(parts)])) == bytes_of(large())


def test_commands_are_applied_while_a_snapshot_is_read() -> None:
    machine = large()
    expected = bytes_of(machine)
    commands = [
        *(put_command("default", f"p/{n:03}", {"k": "changed"}, None, 1) for n in range(0, 80, 7)),
        *(delete_command("default", f"p/{n:03}", None) for n in range(1, 80, 7)),
        *(put_command("added", f"p/{n:03}", {}, None, 1) for n in range(20)),
    ]
    parts = []
    for part, batch in zip(machine.snapshot(), (commands[:10], commands[10:20], commands[20:], []), strict=True):
        parts.append(part)
        machine_after(batch, machine, 100 + 100 * len(parts))
    assert bytes_of(restored(parts)) == expected
    assert bytes_of(machine) != expected


def test_snapshot_parts_are_packed_lazily() -> None:
    """The call packs nothing. Each `next` packs one part."""
    packed = []

    def variables() -> Iterator[Variable]:
        for number in range(80):
            packed.append(number)
            yield Variable("a", f"p/{number:03}", {"k": "x" * 50_000}, 2, 1, 2, 1)

    parts = pack_state(2, 80, variables())
    assert packed == []
    next(parts)
    assert 20 <= len(packed) <= 22


def assert_rejected(state: Iterable[bytes]) -> None:
    """The restore raises ValueError, and the state stays the same."""
    machine = machine_after([put_command("default", "a", {"k": "v"}, None, 1)])
    before = bytes_of(machine)
    with pytest.raises(ValueError, match=r"state|variable"):
        run_to_completion(machine.restore(state))
    assert bytes_of(machine) == before
    assert machine.query(("list", "*", ""))["variables"][0]["Path"] == "a"


def test_snapshot_format_is_stable() -> None:
    for state in (packed(HEADER, FIRST, SECOND), packed(HEADER, FIRST, (*SECOND, LOCK))):
        assert b"".join(restored([state]).snapshot()) == state


def test_format_1_without_locks_can_be_read() -> None:
    old, new = packed(replaced(HEADER, 1, 1), FIRST, SECOND), packed(HEADER, FIRST, SECOND)
    assert b"".join(restored([old]).snapshot()) == new


@given(COMMANDS, st.data())
def test_truncated_snapshot_is_rejected(commands: list[bytes], data: st.DataObject) -> None:
    state = b"".join(machine_after(commands).snapshot())
    end = data.draw(st.integers(0, len(state) - 1))
    assert_rejected(cut(state[:end], data.draw(st.lists(st.integers(0, len(state)), max_size=3))))


@given(st.binary(max_size=200))
def test_random_bytes_are_rejected(garbage: bytes) -> None:
    assert_rejected([garbage])
    assert_rejected([packed(HEADER, FIRST), garbage])
    assert_rejected([packed(HEADER, FIRST, SECOND), b"\x00", garbage])


@given(COMMANDS.filter(bool), st.data())
def test_corrupt_snapshot_raises_only_value_error(commands: list[bytes], data: st.DataObject) -> None:
    state = bytearray(b"".join(machine_after(commands).snapshot()))
    state[-data.draw(st.integers(1, len(state)))] ^= data.draw(st.sampled_from([1, 2, 4]) | st.integers(1, 255))
    machine = Variables()
    before = bytes_of(machine)
    try:
        run_to_completion(machine.restore([bytes(state)]))
    except ValueError:
        assert bytes_of(machine) == before
        return
    # A corrupted snapshot may still be valid, in which case its tables must be consistent.
    assert bytes_of(restored(machine.snapshot())) == bytes_of(machine)
    listed = machine.query(("list", "*", ""))["variables"]
    assert all(machine.query(("get", found["Namespace"], found["Path"]))["variable"] for found in listed)


def replaced(plain: tuple[Any, ...], place: int, value: Any) -> tuple[Any, ...]:
    return (*plain[:place], value, *plain[place + 1 :])


@pytest.mark.parametrize(
    "objects",
    [
        (),
        (FIRST, SECOND),
        (("counters", *HEADER[1:]), FIRST, SECOND),
        (replaced(HEADER, 1, 3), FIRST, SECOND),  # another format
        (replaced(HEADER, 2, 8), FIRST, SECOND),  # touched after the last index
        (replaced(HEADER, 2, 0),),
        (("variables", 2, 0, 0),),
        (("variables", 2, -1, 0),),
        (("variables", 0, 9, 0),),
        (("volumes", 2, 9, 0),),
        (replaced(HEADER, 3, 1), FIRST, SECOND),
        (replaced(HEADER, 3, 3), FIRST, SECOND),
        (HEADER, SECOND, FIRST),
        (HEADER, FIRST, FIRST),
        (HEADER, FIRST, replaced(SECOND, 0, 1)),
        (HEADER, FIRST, replaced(SECOND, 1, None)),
        (HEADER, FIRST, replaced(SECOND, 2, [])),
        (HEADER, FIRST, replaced(SECOND, 2, {"k": 1})),
        (HEADER, FIRST, replaced(SECOND, 2, {1: "v"})),
        (HEADER, FIRST, replaced(SECOND, 3, 0)),
        (HEADER, FIRST, replaced(SECOND, 3, 4)),  # created after it was modified
        (HEADER, FIRST, replaced(SECOND, 5, value=True)),
        (HEADER, FIRST, replaced(SECOND, 4, -1)),
        (HEADER, FIRST, replaced(SECOND, 5, 10)),
        (HEADER, FIRST, replaced(SECOND, 6, 1.0)),
        (HEADER, FIRST, SECOND[:-1]),
        (HEADER, FIRST, (*SECOND, 0)),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 0, ""))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 1, 0))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 2, -1))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 3, 10))),  # acquired after the last index
        (HEADER, FIRST, (*SECOND, LOCK, LOCK)),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 0, 5))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 1, -1))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 1, 2**63))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 1, 1.0))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 2, 2**63))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 3, 0))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 3, -1))),
        (HEADER, FIRST, (*SECOND, replaced(LOCK, 3, 3.0))),
        (HEADER, FIRST, (*SECOND, LOCK[:-1])),
        (HEADER, FIRST, (*SECOND, (*LOCK, 0))),
        (HEADER, FIRST, replaced(SECOND, 3, -1)),
        (HEADER, FIRST, replaced(SECOND, 6, -1)),
        (HEADER, FIRST, list(SECOND), None),
        (HEADER, FIRST, replaced(SECOND, 2, {"k": "x" * (MAX_ITEMS_BYTES + 1)})),
    ],
)
def test_invalid_snapshots_are_rejected(objects: tuple[object, ...]) -> None:
    assert_rejected([packed(*objects)])


@pytest.mark.parametrize(
    "claim", [b"\xdd\xff\xff\xff\xff", b"\xdf\xff\xff\xff\xff", b"\xdb\xff\xff\xff\xff", b"\x91" * 2000]
)
def test_oversized_length_prefix_is_rejected(claim: bytes) -> None:
    assert_rejected([packed(HEADER), claim])


def test_read_error_propagates_and_preserves_state() -> None:
    def failing() -> Iterator[bytes]:
        yield packed(HEADER, FIRST)
        raise OSError("unreadable")

    machine = machine_after([put_command("default", "a", {"k": "v"}, None, 1)])
    before = bytes_of(machine)
    with pytest.raises(OSError, match="unreadable"):
        run_to_completion(machine.restore(failing()))
    assert bytes_of(machine) == before


@pytest.mark.parametrize(
    "row",
    [
        ("a", "p", {}, 1, 0, 1, 0, ("x", 1, 0, 1)),
        ("a", "p", {"": "x" * 65536}, 9, 2**63 - 1, 9, 2**63 - 1, ("x" * 128, 2**63 - 1, 2**63 - 1, 9)),
    ],
)
def test_values_at_the_limits_are_restored(row: tuple[object, ...]) -> None:
    state = packed(("variables", 2, 9, 1), row)
    assert bytes_of(restored([state])) == state


def test_counting_variables_reads_only_the_header() -> None:
    assert count_variables([*cut(packed(HEADER), [3]), b"\xc1"]) == 2
    with pytest.raises(ValueError, match="invalid variables state"):
        count_variables([])


def test_incomplete_object_after_the_last_variable_is_rejected() -> None:
    assert_rejected([packed(HEADER, FIRST, SECOND), b"\xa5ab"])


def test_msgpack_error_without_a_message_is_reported_by_type() -> None:
    with pytest.raises(ValueError, match=r"state: \w"):
        restored([b"\xc1"])

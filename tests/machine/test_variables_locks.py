"""Tests for variable locks in the state machine, which has no clock."""

from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.base import InvalidRequest, Lease, Leasing, run_to_completion
from raftsim.machine.locks import Locks
from raftsim.machine.sessions import Sessions, register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import (
    MAX_TTL_NS,
    MIN_TTL_NS,
    acquire_command,
    delete_command,
    expire_command,
    put_command,
    put_locked_command,
    release_command,
)
from raftsim.machine.variable_table import BLOCK
from raftsim.machine.variables import Variables

K = {"k": "v"}
NOTHING = {"result": "locked", "variable": None, "index": 0}
LOCK = {"ID": "one", "LockDelay": 5, "TTL": MIN_TTL_NS}
KEY = ("default", "a")


def acquire(id: str = "one", items: dict[str, str] | None = None, ttl_ns: int = MIN_TTL_NS, path: str = "a") -> bytes:
    return acquire_command("default", path, items, 7, id, ttl_ns, 5)


def release(id: str = "one") -> bytes:
    return release_command("default", "a", 7, id)


def put(cas: int | None = None, id: str = "") -> bytes:
    if id:
        return put_locked_command("default", "a", K, cas, 7, id)
    return put_command("default", "a", K, cas, 7)


def locked() -> Variables:
    """Return a state machine in which "one" acquired default/a at index 2."""
    machine = Variables()
    assert machine.apply(2, acquire("one", K))["result"] == "ok"
    return machine


def found(machine: Variables) -> dict[str, Any]:
    variable: dict[str, Any] = machine.query(("get", *KEY))["variable"]
    return variable


def test_a_lock_has_one_holder() -> None:
    machine = locked()
    assert found(machine)["Lock"] == LOCK
    assert machine.query(("list", "*", ""))["variables"][0]["Lock"] == LOCK
    assert machine.apply(3, acquire("other")) == NOTHING
    assert machine.apply(4, acquire("one")) == {"result": "ok", "variable": found(machine), "index": 4}
    assert machine.leases() == {KEY: Lease("one", MIN_TTL_NS, 5, 4)}


def test_acquiring_creates_a_variable_or_keeps_its_items() -> None:
    machine = Variables()
    machine.apply(2, acquire())
    assert "Items" not in found(machine)
    machine.apply(3, acquire(items=K))
    machine.apply(4, acquire())
    assert (found(machine)["Items"], found(machine)["CreateIndex"], found(machine)["ModifyIndex"]) == (K, 2, 4)
    machine.apply(5, acquire(items={}))
    assert "Items" not in found(machine)


def test_only_the_holder_changes_a_locked_variable() -> None:
    machine = locked()
    assert machine.apply(3, put()) == machine.apply(4, put(cas=2)) == machine.apply(5, put(id="other")) == NOTHING
    assert machine.apply(6, delete_command(*KEY, None)) == machine.apply(7, delete_command(*KEY, 2)) == NOTHING
    assert machine.apply(8, put(id="one", cas=3))["index"] == 2
    done = machine.apply(9, put(id="one", cas=2))
    assert (done["result"], done["variable"]["Lock"]) == ("ok", LOCK)
    assert machine.leases()[KEY].index == 2  # a put does not change it


def test_former_holder_cannot_write() -> None:
    machine = locked()
    machine.apply(3, release())
    assert machine.apply(4, put(id="one")) == NOTHING
    assert machine.apply(5, put_locked_command("default", "b", K, None, 7, "one")) == NOTHING
    assert machine.apply(6, put())["result"] == "ok"


def test_release() -> None:
    machine = Variables()
    assert machine.apply(2, release()) == {**NOTHING, "result": "absent"}
    machine.apply(3, put())
    assert machine.apply(4, release()) == {**NOTHING, "result": "unlocked"}
    machine.apply(5, acquire())
    assert machine.apply(6, release("other")) == NOTHING
    done = machine.apply(7, release())
    assert done == {"result": "ok", "variable": found(machine), "index": 7}
    assert "Lock" not in done["variable"]
    assert (done["variable"]["Items"], done["variable"]["ModifyIndex"], machine.leases()) == (K, 7, {})
    assert machine.apply(8, delete_command(*KEY, 7))["result"] == "ok"


def test_lock_expires_unless_it_was_reacquired() -> None:
    machine = locked()
    lease = machine.leases()[KEY]
    machine.apply(3, acquire())
    assert machine.apply(4, expire_command(*KEY, 7, lease)) == NOTHING
    assert machine.apply(5, expire_command(*KEY, 7, machine.leases()[KEY]))["result"] == "ok"
    machine.apply(6, acquire("other"))
    assert machine.apply(7, expire_command(*KEY, 7, Lease("one", MIN_TTL_NS, 5, 6))) == NOTHING


def test_leases_are_ordered_by_acquisition() -> None:
    machine = Variables()
    for index, path in enumerate(("c", "a", "b"), 2):
        machine.apply(index, acquire(path=path))
    machine.apply(5, acquire(path="a"))
    machine.apply(6, acquire("other", path="c"))
    wanted = [("default", path) for path in ("c", "b", "a")]
    assert list(machine.leases()) == wanted
    copy = Variables()
    run_to_completion(copy.restore(machine.snapshot()))
    assert list(copy.leases().items()) == list(machine.leases().items())
    run_to_completion(copy.replace(9, machine.snapshot()))
    assert {lease.index for lease in copy.leases().values()} == {9}
    assert copy.query(("get", *KEY))["variable"]["Lock"] == LOCK


def test_machines_with_locks_are_recognized() -> None:
    outside = Sessions(machine := locked())
    assert isinstance(outside, Leasing)
    assert outside.leases() is machine.leases()
    assert Sessions(Locks()).leases() == {}


@pytest.mark.parametrize(
    ("command", "complaint"),
    [
        (acquire(ttl_ns=MIN_TTL_NS - 1), "TTL must be between"),
        (acquire(ttl_ns=MAX_TTL_NS + 1), "TTL must be between"),
        (acquire(""), "invalid command"),
        (acquire("x" * 129), "invalid command"),
        (acquire(path="a.b"), "invalid path"),
        (acquire_command("default", "a", None, 7, "one", MIN_TTL_NS, -1), "invalid command"),
        (acquire_command("default", "a", None, -1, "one", MIN_TTL_NS, 0), "invalid command"),
        (acquire_command("default", "a", {"k": 1}, 7, "one", MIN_TTL_NS, 0), "items must map"),  # type: ignore[dict-item]
        (acquire().replace(msgpack.packb("default"), msgpack.packb(None)), "invalid command"),
        (put_locked_command("default", "a", K, -1, 7, "one"), "invalid command"),
        (put_locked_command("default", "a", K, None, 7, ""), "invalid command"),
        (put_locked_command("default", "a", {"k": "x" * 65536}, None, 7, "one"), "limited to 64KiB"),
        (release(""), "invalid command"),
        (release_command("*", "a", 7, "one"), "can not target wildcard"),
        (expire_command("default", "a", 7, Lease("one", 1, 0, 0)), "invalid command"),
    ],
)
def test_invalid_lock_commands_are_rejected(command: bytes, complaint: str) -> None:
    with pytest.raises(InvalidRequest, match=complaint):
        Variables().check_command(command)


UNSORTED = msgpack.packb(("put", "default", "a", {"b": "1", "a": "2"}, None, 7))
COMMANDS = [
    acquire(), acquire(items=K), acquire("other"), release(), release("other"), put(), put(cas=3), put(id="one"),
    delete_command("default", "a", None), delete_command("default", "a", 4), UNSORTED,
]  # fmt: skip


@given(st.lists(st.sampled_from(COMMANDS), max_size=12))
def test_session_results_match_the_bytes_of_a_sorted_copy(commands: list[bytes]) -> None:
    copying, standard = Sessions(Variables()), standard_machine()
    assert copying.apply(1, register_command(7)) == standard.apply(1, register_command(7))
    for number, command in enumerate(commands, 1):
        data = session_command(1, number, command)
        assert msgpack.packb(standard.apply(number + 1, data)) == msgpack.packb(copying.apply(number + 1, data))
    assert b"".join(standard.snapshot()) == b"".join(copying.snapshot())


def test_restored_server_caches_the_same_result() -> None:
    server, restored = standard_machine(), standard_machine()
    server.apply(1, register_command(7))
    server.apply(2, UNSORTED)
    run_to_completion(restored.restore(server.snapshot()))
    conflict = session_command(1, 1, put(cas=9))
    assert msgpack.packb(server.apply(3, conflict)) == msgpack.packb(restored.apply(3, conflict))


@pytest.mark.parametrize("id", ["another", "other"])
def test_lock_id_must_match_exactly(id: str) -> None:
    for command in (acquire(id), release(id), put(id=id)):
        assert locked().apply(3, command) == NOTHING


@pytest.mark.parametrize("command", [put(), put(id="one"), acquire(), release()])
def test_replay_respects_locks(command: bytes) -> None:
    for first in (put(), acquire()):
        replayed, applied = Variables(), Variables()
        replayed.replay(2, [first, command])
        applied.apply(2, first)
        applied.apply(3, command)
        assert found(replayed) == found(applied)


def test_operator_restore_drops_current_locks_by_default() -> None:
    machine = locked()
    run_to_completion(machine.replace(9, Variables().snapshot()))
    assert machine.leases() == {}


def test_kept_lock_survives_an_empty_archive() -> None:
    machine = locked()
    machine.keep_leases(keep=True, same_history=False)
    run_to_completion(machine.replace(9, Variables().snapshot()))
    assert machine.leases() == {KEY: Lease("one", MIN_TTL_NS, 5, 9)}


def test_kept_locks_are_merged_into_the_archive() -> None:
    machine, archive = Variables(), Variables()
    for index, path in enumerate("ecba", 2):
        machine.apply(index, acquire(items={"k": "current"}, path=path))
    for index, path in enumerate("bd", 2):
        archive.apply(index, put_command("default", path, K, None, 7))
    machine.keep_leases(keep=True, same_history=True)
    run_to_completion(machine.replace(9, archive.snapshot()))
    paths = [metadata["Path"] for metadata in machine.query(("list", "*", ""))["variables"]]
    assert paths == ["a", "b", "c", "d", "e"]
    variables = [machine.query(("get", "default", path))["variable"] for path in paths]
    assert [variable.get("Lock") for variable in variables] == [LOCK, LOCK, LOCK, None, LOCK]
    assert [variable.get("Items") for variable in variables] == [None, K, None, K, None]
    assert {(variable["CreateIndex"], variable["ModifyIndex"]) for variable in variables} == {(9, 9)}


@pytest.mark.parametrize(("keep", "passes"), [(False, 1), (True, 2)])
def test_operator_restore_yields_after_each_block(keep: bool, passes: int) -> None:
    """Compared with a plain restore, setting the indexes and merging the locks each take another pass."""
    machine = Variables()
    machine.replay(2, [acquire(path=str(number)) for number in range(2 * BLOCK + 10)])
    plain_slices = len(list(machine.restore(machine.snapshot())))
    machine.keep_leases(keep=keep, same_history=True)
    assert len(list(machine.replace(9000, machine.snapshot()))) == plain_slices + 2 * passes

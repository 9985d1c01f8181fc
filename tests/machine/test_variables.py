"""Tests for the variables state machine, including its limits and a comparison with a dict."""

from typing import Any

import msgpack
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.machine.base import InvalidRequest, Machine
from raftsim.machine.variable_commands import (
    acquire_command,
    delete_command,
    put_command,
    put_locked_command,
    release_command,
)
from raftsim.machine.variable_records import MAX_ITEMS_BYTES
from raftsim.machine.variable_validation import MAX_NAME_BYTES
from raftsim.machine.variables import Variables
from tests.depth import scaled
from tests.machine.helpers import REPLACED, Heard, with_one_field_replaced

K = {"k": "v"}


def stored(index: int, *, created: int | None = None, **changes: Any) -> dict[str, Any]:
    """Return the variable default/a as written at `index`, with a timestamp of 100 * index."""
    created = index if created is None else created
    times = {"CreateTime": 100 * created, "ModifyTime": 100 * index}
    names = {"Namespace": "default", "Path": "a", "Items": K}
    return {"CreateIndex": created, "ModifyIndex": index, **times, **names, **changes}


def put(machine: Variables, index: int, path: str = "a", cas: int | None = None, space: str = "default") -> Any:
    return machine.apply(index, put_command(space, path, K, cas, 100 * index))


def delete(machine: Variables, index: int, path: str = "a", cas: int | None = None) -> Any:
    return machine.apply(index, delete_command("default", path, cas))


def test_put_get_delete() -> None:
    machine: Machine = (variables := Variables())
    assert machine.query(("get", "default", "a")) == {"variable": None, "index": 1}
    assert put(variables, 5) == {"result": "ok", "variable": stored(5), "index": 5}
    assert put(variables, 7) == {"result": "ok", "variable": stored(7, created=5), "index": 7}
    assert machine.query(("get", "default", "a")) == {"variable": stored(7, created=5), "index": 7}
    assert delete(variables, 8) == {"result": "ok", "variable": None, "index": 8}
    assert machine.query(("get", "default", "a")) == {"variable": None, "index": 8}
    assert delete(variables, 9) == {"result": "ok", "variable": None, "index": 9}
    assert machine.query(("list", "*", "")) == {"variables": [], "index": 8}


def test_check_and_set() -> None:
    machine = Variables()
    absent = {"result": "conflict", "variable": None, "index": 0}
    assert put(machine, 2, cas=9) == absent
    assert delete(machine, 3, cas=9) == absent
    assert delete(machine, 4, cas=0)["result"] == "ok"
    assert put(machine, 5, cas=0)["result"] == "ok"
    present = {"result": "conflict", "variable": stored(5), "index": 5}
    assert put(machine, 6, cas=0) == put(machine, 7, cas=6) == delete(machine, 8, cas=0) == present
    assert put(machine, 9, cas=5)["variable"] == stored(9, created=5)
    assert delete(machine, 10, cas=9)["result"] == "ok"
    put(machine, 1000)
    assert put(machine, 1001, cas=1000)["result"] == "ok"


def test_lists_are_sorted_and_filtered_by_prefix() -> None:
    machine = Variables()
    for index, (space, path) in enumerate(
        [("b", "p/b"), ("a", "z"), ("b", "p/a"), ("b", "p"), ("a", "p/~"), ("b", "q")], 2
    ):
        put(machine, index, path, space=space)  # fmt: skip

    def found(space: str, prefix: str) -> list[tuple[str, str]]:
        listed = machine.query(("list", space, prefix))
        assert listed["index"] == 7
        assert all("Items" not in variable for variable in listed["variables"])
        return [(variable["Namespace"], variable["Path"]) for variable in listed["variables"]]

    assert found("b", "p/") == [("b", "p/a"), ("b", "p/b")]
    assert found("*", "p") == [("a", "p/~"), ("b", "p"), ("b", "p/a"), ("b", "p/b")]
    assert found("*", "") == [("a", "p/~"), ("a", "z"), ("b", "p"), ("b", "p/a"), ("b", "p/b"), ("b", "q")]
    assert found("c", "") == found("a", "zz") == []


def test_results_do_not_alias_state() -> None:
    machine = Variables()
    put(machine, 2)["variable"]["Items"]["k"] = "changed"
    machine.query(("get", "default", "a"))["variable"]["Items"]["k"] = "changed"
    put(machine, 3, cas=0)["variable"]["Items"]["k"] = "changed"
    assert machine.query(("get", "default", "a"))["variable"] == stored(2)


def test_variable_without_items_omits_the_items_key() -> None:
    machine = Variables()
    assert "Items" not in machine.apply(2, put_command("default", "a", {}, None, 1))["variable"]


def test_different_states_have_different_snapshots() -> None:
    def snapshot(*commands: bytes) -> bytes:
        machine = Variables()
        for index, command in enumerate(commands, 2):
            machine.apply(index, command)
        return b"".join(machine.snapshot())

    one = put_command("default", "a", {"x": "1", "y": "2"}, None, 5)
    assert put_command("default", "a", {"y": "2", "x": "1"}, None, 5) == one
    assert snapshot(one) == snapshot(one)
    others = {
        snapshot(),
        snapshot(one),
        snapshot(put_command("default", "a", {"x": "1", "y": "3"}, None, 5)),
        snapshot(put_command("default", "a", {"x": "1", "y": "2"}, None, 6)),
        snapshot(put_command("default", "b", {"x": "1", "y": "2"}, None, 5)),
        snapshot(put_command("other", "a", {"x": "1", "y": "2"}, None, 5)),
        snapshot(one, one),
        snapshot(one, delete_command("default", "a", None)),
    }
    assert len(others) == 8


@pytest.mark.parametrize(
    ("path", "space", "items", "why"),
    [
        ("", "default", K, 'invalid path ""'),
        ("a.b", "*", K, 'invalid path "a.b"'),
        ("a\n", "default", K, 'invalid path "a\n"'),
        ("x" * 129, "default", K, 'invalid path "' + "x" * 129 + '"'),
        ("a", "*", {"k": "x" * MAX_ITEMS_BYTES}, "variables are limited to 64KiB in total size"),
        ("a", "default", {"k": "é" * 32768}, "variables are limited to 64KiB in total size"),
        ("nomad", "*", K, 'can not target wildcard ("*")namespace'),
        ("a", "", K, 'invalid namespace ""'),
        ("a", "x" * 129, K, 'invalid namespace "' + "x" * 129 + '"'),
        ("nomad", "default", K, '"nomad" is a reserved top-level directory path'),
        ("nomad/", "default", K, "only paths at"),
        ("nomad/jobless", "default", K, "only paths at"),
    ],
)
def test_invalid_puts_are_rejected(path: str, space: str, items: dict[str, str], why: str) -> None:
    with pytest.raises(InvalidRequest) as caught:
        Variables().check_command(put_command(space, path, items, None, 1))
    assert str(caught.value).startswith(why)


@pytest.mark.parametrize(
    ("path", "space", "items"),
    [
        ("a-Z_0~/", "Default-1", K),
        ("/", "default", K),
        ("x" * 128, "x" * 128, K),
        ("nomad/jobs", "default", K),
        ("nomad/job-templates/x", "default", K),
        ("nomads", "default", {"": ""}),
        ("a", "default", {"k": "x" * (MAX_ITEMS_BYTES - 1)}),
    ],
)
def test_puts_at_the_limits_are_accepted(path: str, space: str, items: dict[str, str]) -> None:
    command = put_command(space, path, items, 2**64 - 1, 2**63 - 1)
    Variables().check_command(command)
    assert Variables().apply(2, command)["result"] == "conflict"


_MALFORMED: list[object] = [
    1,
    {},
    ("put",),
    ("get", "default", "a"),
    ("put", "default", "a", K, None),
    ("put", "default", "a", K, -1, 1),
    ("put", "default", "a", K, True, 1),
    ("put", "default", "a", K, 1.0, 1),
    ("put", "default", "a", K, None, None),
    ("put", "default", "a", K, None, -1),
    ("put", "default", "a", K, None, 2**63),
    ("put", "default", "a", {"k": 1}, None, 1),
    ("put", "default", "a", {b"k": "v"}, None, 1),
    ("put", "default", b"a", K, None, 1),
    ("put", "default", "a", [("k", "v")], None, 1),
    ("delete", "default", "a"),
    ("delete", "default", "a", -1),
    ("delete", "*", "a", None),
    ("delete", "default", "x" * (MAX_NAME_BYTES + 1), None),
    ("delete", "x" * (MAX_NAME_BYTES + 1), "a", None),
]


@pytest.mark.parametrize(
    "command",
    [b"", b"\xc1", msgpack.packb(1) + b"\x00", b"\x94\xa3pu", *(msgpack.packb(value) for value in _MALFORMED)],
)
def test_invalid_commands_are_rejected(command: bytes) -> None:
    with pytest.raises(InvalidRequest):
        Variables().check_command(command)


@pytest.mark.parametrize("items", [{"k": 1}, {"k": "v", b"k": "v"}])
def test_error_mentions_invalid_items(items: dict[object, object]) -> None:
    with pytest.raises(InvalidRequest, match="items must map strings to strings"):
        Variables().check_command(msgpack.packb(("put", "default", "a", items, None, 1)))


_NAME = st.sampled_from(["default", "other"]), st.sampled_from("ab")
_ITEMS = st.dictionaries(st.sampled_from("xyz"), st.sampled_from("12"))
_CAS = st.none() | st.integers(0, 8)
_TIME = st.integers(0, 99)
_LOCK = st.sampled_from("lm")
_COMMAND = (
    st.builds(put_command, *_NAME, _ITEMS, st.none(), _TIME)
    | st.builds(put_command, *_NAME, _ITEMS, _CAS, _TIME)
    | st.builds(delete_command, *_NAME, _CAS)
    | st.builds(put_locked_command, *_NAME, _ITEMS, _CAS, _TIME, _LOCK)
    | st.builds(acquire_command, *_NAME, st.none() | _ITEMS, _TIME, _LOCK, st.just(10**10), st.just(0))
    | st.builds(release_command, *_NAME, _TIME, _LOCK)
)
_COMMANDS = st.lists(_COMMAND, min_size=4)


@given(_COMMANDS, _COMMANDS)
def test_replay_gives_the_same_state_and_leaves_snapshots_in_progress_unchanged(
    before: list[bytes], later: list[bytes]
) -> None:
    fast, slow = Variables(), Variables()
    snapshots = []
    for first, commands in ((2, before), (2 + len(before), later)):
        assert fast.replay(first, commands) == len(commands)
        for index, command in enumerate(commands, first):
            slow.apply(index, command)
        assert list(fast.leases().items()) == list(slow.leases().items())
        snapshots.append((fast.snapshot(), b"".join(slow.snapshot())))
    for begun, expected in snapshots:
        assert b"".join(begun) == expected


@settings(max_examples=scaled(150))
@given(with_one_field_replaced(_COMMAND) | st.binary(max_size=40))
def test_malformed_command_raises_only_invalid_request(data: bytes) -> None:
    machine = Variables()
    try:
        machine.check_command(data)
    except InvalidRequest:
        return
    assert machine.apply(2, data)["result"] in ("ok", "conflict", "locked", "absent")


@pytest.mark.parametrize(
    "query", [(), ("get", "default"), ("get", "default", 1), ("list", None, ""), ("scan", "a", "b")]
)
def test_invalid_queries_are_rejected(query: tuple[Any, ...]) -> None:
    with pytest.raises(InvalidRequest):
        Variables().query(query)


NAMES = st.tuples(st.sampled_from(["default", "a", "b"]), st.sampled_from(["a", "a/b", "a/c", "b", "~"]))
CAS = st.none() | st.integers(0, 12)
PUTS = st.tuples(st.just("put"), NAMES, st.dictionaries(st.text(max_size=2), st.text(max_size=2), max_size=2), CAS)
DELETES = st.tuples(st.just("delete"), NAMES, st.none(), CAS)


@given(
    st.lists(PUTS | DELETES, min_size=10, max_size=20),
    st.sampled_from(["*", "default", "a"]),
    st.sampled_from(["", "a", "a/"]),
)
def test_the_machine_behaves_like_a_dict(
    steps: list[tuple[str, tuple[str, str], Any, int | None]], space: str, prefix: str
) -> None:
    machine = Variables()
    model: dict[tuple[str, str], dict[str, Any]] = {}
    touched = 1
    for index, (operation, name, items, cas) in enumerate(steps, 2):
        old = model.get(name)
        if operation == "put":
            result = machine.apply(index, put_command(*name, items, cas, 100 * index))
        else:
            result = machine.apply(index, delete_command(*name, cas))
        if cas is not None and cas != (old["ModifyIndex"] if old else 0):
            assert result == {"result": "conflict", "variable": old, "index": old["ModifyIndex"] if old else 0}
            continue
        if operation == "put":
            changes = {"Namespace": name[0], "Path": name[1]}
            model[name] = stored(index, created=old["CreateIndex"] if old else index, **changes)
            model[name].pop("Items")
            model[name].update({"Items": items} if items else {})
        else:
            model.pop(name, None)
        touched = index if operation == "put" or old else touched
        assert result == {"result": "ok", "variable": model.get(name), "index": index}
    matching = [
        {key: value for key, value in variable.items() if key != "Items"}
        for (namespace, path), variable in sorted(model.items())
        if space in ("*", namespace) and path.startswith(prefix)
    ]
    assert machine.query(("list", space, prefix)) == {"variables": matching, "index": touched}
    for namespace in ("default", "a", "b"):
        found = model.get((namespace, "a"))
        expected = {"variable": found, "index": found["ModifyIndex"] if found else touched}
        assert machine.query(("get", namespace, "a")) == expected


def test_replay_stops_at_an_unknown_command_and_emits_one_event() -> None:
    machine, events = Variables(), Heard()
    machine.listen(events)
    commands = [put_command("default", "a", K, cas, time_ns) for cas, time_ns in [(None, 500), (None, 600), (5, 700)]]
    assert machine.replay(5, [b"\xc1", *commands]) == 0
    assert events == []
    assert machine.replay(5, [*commands, b"\xc1", *commands]) == 3
    assert events == [REPLACED]
    assert machine.query(("get", "default", "a"))["variable"] == stored(6, created=5)
    assert machine.query(("list", "*", ""))["index"] == 6
    put(machine, 9)
    assert events[-1].index == 9

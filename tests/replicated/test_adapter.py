"""The encoding, snapshots, and versions that are derived from a class."""

import gc
import subprocess
import sys
from collections import Counter, defaultdict, deque
from contextlib import suppress
from dataclasses import dataclass, field, make_dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from math import inf
from typing import Annotated, Any, Literal, NamedTuple, NewType, TypedDict
from uuid import UUID

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import Meta

from raftsim.machine import InvalidRequest, run_to_completion
from raftsim.replicated import Call, Replicated, command
from raftsim.replicated.methods import MAX_RESULT_BYTES
from raftsim.replicated.snapshot_format import LENGTH_BYTES, WHOLE
from raftsim.replicated.values import codec_of
from tests.replicated.banks import Bank, Declined


class Color(Enum):
    RED = "red"


@dataclass
class Tree:
    tags: set[str] = field(default_factory=set)
    children: list[Tree] = field(default_factory=list)


@dataclass
class NamedTree(Tree):
    name: str = ""


class Point(NamedTuple):
    x: int
    y: float


class Row(TypedDict):
    cells: frozenset[int]


def box(hint, value):
    """Return an object with one field, and a command that sets and returns it."""

    @command
    def put(self, value: hint) -> hint:
        self.value = value
        return value

    return make_dataclass("Box", [("value", hint)], bases=(Replicated,), namespace={"put": put}, slots=True)(value)


def saved(state):
    return b"".join(state.__machine__().snapshot())


def restored(state, snapshot):
    machine = state.__machine__()
    run_to_completion(machine.restore(snapshot[start : start + 7] for start in range(0, len(snapshot), 7)))
    return machine.state


VALUES = [
    (int, -(1 << 70)),
    (bytes, b"\xff"),
    (Decimal, Decimal("1.10")),
    (dict[UUID, Color], {UUID(int=1): Color.RED}),
    (dict[int, str | None], {2: None, 1: "é"}),
    (datetime, datetime(2024, 1, 1, tzinfo=timezone(timedelta(hours=2)))),
    (tuple[Point, Literal["a"]], (Point(1, 0.5), "a")),
    (Tree | None, Tree({"a"}, [Tree()])),
    (Row, {"cells": frozenset([1])}),
    (deque[Point], deque([Point(1, 2.0)])),
    (Counter[str], Counter("aab")),
    (Counter[int], Counter([1])),
    (frozendict[int, Point], frozendict({2: Point(1, 2.0), 1: Point(0, 0.0)})),
    (deque[bytes], deque([b"a"])),
    (Annotated[int, Meta(gt=5000)], 5001),
    (list[NewType("Name", str)], ["a"]),
    (dict[str, Any], {"a": [1, {"b": None}]}),
]


@pytest.mark.parametrize(("hint", "value"), VALUES)
def test_a_value_survives_a_call_and_a_snapshot(hint, value):
    state = box(hint, None)
    machine, call = state.__machine__(), Call(type(state).put, value)
    machine.check_command(machine.sample_requests[0])
    assert repr(call.result(machine.apply(1, call.request))) == repr(value)
    assert repr(restored(state, saved(state)).value) == repr(value)


@pytest.mark.parametrize(
    ("hint", "build"),
    [
        (dict[tuple[int, int], float], lambda numbers: {(-n, n): inf for n in numbers}),
        (dict[tuple[int, int], list[int]], lambda numbers: {(1, 1): [], (0, 0): list(numbers)}),
        (Tree | None, lambda numbers: Tree(children=[Tree(), Tree(set(map(str, numbers)))])),
        (dict[str, Any], lambda numbers: {"a": {"b": list(numbers)}}),
        (deque[int], deque),
        (dict[frozenset[int], int], lambda numbers: {frozenset({n, -n}): n for n in numbers}),
        (tuple[int, ...], tuple),
        (Counter[int], Counter),
        (frozendict[int, str], lambda numbers: frozendict.fromkeys(numbers, "a")),
        (frozendict[str, list[int]], lambda numbers: frozendict(a=list(numbers))),
    ],
)
def test_a_large_value_is_split_wherever_it_is(hint, build):
    state = box(hint, build(range(12_000)))
    machine = state.__machine__()
    parts = list(machine.snapshot())
    assert max(map(len, parts)) < sum(map(len, parts)) / 4
    assert len(list(machine.restore(parts))) > 5
    assert machine.state == state
    assert list(machine.snapshot()) == parts
    assert machine.read_snapshot(b"".join(parts))["value"]


def test_a_set_inside_a_frozendict_is_sorted():
    codec = codec_of(frozendict[str, frozenset[str]])
    assert codec.to_plain(frozendict(tags=frozenset("hgfedcba"))) == {"tags": list("abcdefgh")}


@pytest.mark.parametrize("size", [8, 5000])
@pytest.mark.parametrize("hint", [Any, dict[str, Any]])
def test_a_set_under_any_is_sorted(hint, size):
    names = [f"{number:04}" for number in range(size)]
    state = box(hint, {"tags": set(names)})
    assert restored(state, saved(state)).value == {"tags": set(names)}
    assert saved(state) == saved(box(hint, {"tags": {*names[1::2], *names[::2]}}))
    assert codec_of(hint).to_plain(state.value) == {"tags": names}


def test_a_snapshot_rarely_triggers_the_garbage_collector(request):
    request.addfinalizer(partial(gc.set_threshold, *gc.get_threshold()))
    gc.set_threshold(700)
    state = box(list[Tree], [Tree(children=[Tree()]) for _ in range(5000)])
    saved(state)  # The first snapshot makes CPython create each instance's `__dict__`.
    before = gc.get_stats()[0]["collections"]
    saved(state)
    assert gc.get_stats()[0]["collections"] - before < 10


def test_a_deep_value_is_only_saved_if_it_can_be_restored():
    trees = [Tree()]
    for _ in range(200):
        trees.append(Tree(children=[trees[-1]]))
    state = box(Tree, trees[130])
    assert saved(restored(state, saved(state))) == saved(state)
    with pytest.raises(ValueError, match="levels deep"):
        saved(box(Tree, trees[-1]))


def test_nested_tuples_are_only_saved_if_they_can_be_restored():
    tuples = [0]
    for _ in range(151):
        tuples.append((tuples[-1],))
    state = box(Any, tuples[150])
    assert restored(state, saved(state)).value == tuples[150]
    with pytest.raises(ValueError, match="nested more than 150 levels"):
        saved(box(Any, tuples[151]))


@pytest.mark.parametrize("depth", [2000, 500_000])
def test_a_deep_record_is_refused_with_the_limit(depth):
    def framed(value):
        record = b"\x92" + bytes([WHOLE]) + value
        return len(record).to_bytes(LENGTH_BYTES) + record

    state = box(Any, None)
    with pytest.raises(ValueError, match="nested more than 1024 levels"):
        restored(state, saved(state).replace(framed(b"\xc0"), framed(b"\x91" * depth + b"\xc0")))


def test_equal_states_have_equal_snapshots():
    assert saved(box(set[int], {0} | {8})) == saved(box(set[int], {8} | {0}))
    assert saved(box(float, 0)) == saved(box(float, 0.0))


def test_a_snapshot_excludes_later_commands():
    balances = dict.fromkeys(map(str, range(10_000)), 1)
    machine = Bank(dict(balances)).__machine__()
    parts = machine.snapshot()
    assert not machine.prepare_to_apply()
    machine.apply(1, Call(Bank.transfer, "9999", "new", 1).request)
    assert restored(Bank(), b"".join(parts)).balances == balances


@pytest.mark.parametrize(("hint", "value"), [(int, 0.5), (Tree, NamedTree()), (deque[int], deque(maxlen=1))])
def test_a_snapshot_that_would_lose_data_fails(hint, value):
    with pytest.raises(ValueError, match=r"Box\.value"):
        saved(box(hint, value))


@given(st.integers(0, 70), st.integers(0, 8), st.binary(max_size=4))
def test_a_corrupt_snapshot_leaves_the_state_unchanged(start, length, noise):
    snapshot, state = saved(Bank()), Bank({"a": 1})
    machine = state.__machine__()
    with suppress(ValueError):
        run_to_completion(machine.restore([snapshot[:start], noise, snapshot[start + length :]]))
        state = restored(Bank(), saved(machine.state))
    assert machine.state == state


def test_versions():
    @dataclass
    class WithFee(Bank):
        fee: int = 3

    @dataclass
    class InCents(Bank):
        state_version = 2

        @classmethod
        def upgrade_state(cls, version, fields):
            assert version == 1
            return {"balances": {name: 100 * amount for name, amount in fields["balances"].items()}}

    old = saved(Bank({"a": 1}))
    assert restored(WithFee(), old) == WithFee({"a": 1}, 3)
    assert restored(InCents(), saved(restored(InCents(), old))) == InCents({"a": 100})
    for older, newer, message in [
        (Bank(), WithFee(fee=4), "unknown field 'fee'"),
        (Bank(), InCents(), "state_version 2"),
        (box(Tree, None), box(NamedTree, NamedTree(name="oak")), "unknown field 'name'"),
    ]:
        with pytest.raises(ValueError, match=message):
            restored(older, saved(newer))


@pytest.mark.parametrize(
    "data",
    [b"", b"__init__", b"put", b"put {", b'put {"value":1}', b'put {"value":{},"x":1}', b'put {"value":{"x":1}}'],
)
def test_an_invalid_command_is_refused(data):
    with pytest.raises(InvalidRequest):
        box(Tree, None).__machine__().check_command(data)


@pytest.mark.parametrize(
    ("hint", "value", "message"),
    [(Decimal, b'"NaN"', "NaN"), (list[Decimal], b'["inf"]', "Infinity"), (Any, b"[" * 600 + b"]" * 600, "nested")],
    ids=["NaN", "infinity", "depth"],
)
def test_an_argument_that_would_break_a_correct_class_is_refused(hint, value, message):
    with pytest.raises(InvalidRequest, match=message):
        box(hint, None).__machine__().check_command(b'put {"value":%s}' % value)


def test_a_circular_reference_is_named():
    tree = Tree()
    tree.children.append(tree)
    with pytest.raises(ValueError, match=r"Box\.value\.children.* circular"):
        saved(box(Tree, tree))


def test_a_result_that_fits_in_no_frame_is_dropped():
    class Verbose(Bank):
        @command
        def export(self) -> bytes:
            return bytes(MAX_RESULT_BYTES)

    assert "Verbose.export" in Verbose().__machine__().apply(1, b"export").problem


@pytest.mark.parametrize(("argument", "received"), [(ValueError("why"), "why"), (object.__new__(Tree), None)])
def test_a_rejection_can_have_any_argument(argument, received):
    class Wrapping(Bank):
        def check(self, _source, _amount):
            raise Declined(argument)

    call = Call(Bank.transfer, "a", "b", 1)
    assert call.rejection(Wrapping().__machine__().apply(1, call.request)).args == (received,)


def test_a_command_cannot_run_as_a_query():
    with pytest.raises(InvalidRequest, match="no query named 'transfer'"):
        Bank().__machine__().query(("call", Call(Bank.transfer, "alice", "bob", 1).request.decode()))


def test_a_rejection_keeps_its_class_and_attributes():
    class Short(Declined):
        missing: Decimal

        def __init__(self, *, missing):
            super().__init__(f"{missing} short")
            self.missing = missing

    class Strict(Bank):
        def check(self, _source, amount):
            raise Short(missing=Decimal(amount))

    call = Call(Strict.transfer, "a", amount=2, target="b")
    error = call.rejection(Strict().__machine__().apply(1, call.request))
    assert (type(error), str(error), error.missing) == (Short, "2 short", Decimal(2))


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (lambda: Call(Bank.check, "a", 1), "@command or @query"),
        (lambda: Call(Bank.transfer, "a"), "target"),
        (lambda: Call(Bank.balance, inf), "inf"),
        (lambda: Call(command(lambda _, amount: amount), 1), "amount needs a type hint"),
        (lambda: Call(Bank.balance, b"alice"), "bytes"),
        (lambda: Call(type(box(dict[str, Any], {})).put, {"a": [b"x"]}), "bytes"),
        (lambda: saved(box(dict[Tree, int], {})), "keys are dataclasses"),
        (lambda: saved(make_dataclass("Sub", [("state_version", int, 2)], bases=(Bank,))()), "Sub.state_version"),
        (lambda: saved(type("Sub", (Bank,), {"state_version": 1.1})()), "Sub.state_version"),
        (lambda: command(raises=Exception), "narrower"),
        (lambda: command(lambda _: (yield)), "regular method"),
        (lambda: saved(Replicated()), "@dataclass"),
        (lambda: saved(box(defaultdict[str, int], None)), "Box.value: .*defaultdict"),
        (lambda: saved(type("Sub", (Bank,), {"transfer": print})()), "Sub.transfer overrides"),
        (lambda: saved(type("Sub", (Bank,), {"__annotations__": {"fee": int}})()), "Sub.fee isn't a field"),
    ],
)
def test_a_mistake_in_a_class_or_call_is_named(mistake, message):
    with pytest.raises(TypeError, match=message):
        mistake()


def test_other_programs_do_not_import_msgspec():
    modules = "raftsim.embed, raftsim.testing.state_machine, raftsim.testing.virtual.simulate"
    subprocess.run([sys.executable, "-c", f"import sys, {modules}; assert 'msgspec' not in sys.modules"], check=True)

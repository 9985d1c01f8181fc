"""A hint means the same in a field, a parameter, and a result, or it's refused by name."""

import pickle
import sys
from decimal import Decimal
from itertools import count
from textwrap import dedent
from types import ModuleType

import pytest

from raftsim.machine import InvalidRequest
from raftsim.replicated import Call
from tests.replicated.test_adapter import restored, saved

_HEADER = """
import datetime
from collections import Counter, deque
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from enum import Enum
from typing import *
from uuid import UUID
from raftsim.replicated import Between, Replicated, command, query
"""
_NUMBERS = count()
both_ways = pytest.mark.parametrize("future", [False, True], ids=["deferred", "strings"])


def load(source, future):
    module = ModuleType(f"generated_class_{next(_NUMBERS)}")
    sys.modules[module.__name__] = module
    header = "from __future__ import annotations" * future + _HEADER
    exec(compile(header + dedent(source), "generated.py", "exec", dont_inherit=True), vars(module))
    return module


def send(machine, method, *arguments):
    call = Call(method, *arguments)
    if isinstance(call.request, bytes):
        machine.check_command(call.request)
        return call.result(machine.apply(1, call.request))
    return call.result(machine.query(call.request))


STORE = """
@dataclass
class Store[K, T = Decimal](Replicated):
    items: dict[K, T] = field(default_factory=dict)

    @command
    def put(self, key: K, value: T) -> str:
        self.items[key] = value
        return type(value).__name__

    @query
    def largest(self) -> T:
        return max(self.items.values())
"""


@both_ways
@pytest.mark.parametrize(
    "subclass",
    [
        "@dataclass\nclass Prices(Store[str, Decimal]): pass",
        "@dataclass(slots=True)\nclass Prices(Store[str]): pass",
        "class Named[T](Store[str, T]): pass\nclass Prices(Named[Decimal]): pass",
        "class Prices(Store[str, 'Decimal']): pass",
        "class A(Store[str, Decimal]): pass\nclass B(Store): pass\nclass Prices(A, B): pass",
        "class Prices[V = Decimal](Store[str, V]): pass",
        "V = TypeVar('V')\nclass Named(Store[str, V], Generic[V]): pass\nclass Prices(Named[Decimal]): pass",
    ],
)
def test_an_inherited_method_gets_the_subclasss_types(subclass, future):
    module = load(f"{STORE}\n{subclass}\nclass Counts(Store[str, int]): pass", future)
    prices = module.Prices
    machine = prices().__machine__()
    assert send(machine, prices.put, "a", Decimal(9)) == send(machine, prices.put, "b", Decimal(10)) == "Decimal"
    assert send(restored(prices(), saved(machine.state)).__machine__(), prices.largest) == Decimal(10)
    assert send(module.Counts().__machine__(), module.Counts.put, "a", 1) == "int"
    assert prices().put("a", 1.5) == "float"
    assert pickle.loads(pickle.dumps(prices.put)) is prices.put


def test_type_arguments_need_a_subclass():
    with pytest.raises(TypeError, match=r"class Name\(Store\[...\]\)"):
        load(STORE, future=False).Store[str, int]().__machine__()


def test_a_generic_method_can_be_abstract():
    source = """
        from abc import ABC, abstractmethod
        class Base[T](Replicated, ABC):
            @command
            @abstractmethod
            def put(self, value: T) -> None: ...
        class Incomplete(Base[int]): pass
        """
    with pytest.raises(TypeError, match="abstract method 'put'"):
        load(source, future=False).Incomplete()


def test_a_snapshot_with_arguments_in_their_json_form_opens():
    subclasses = "class Old(Store[str, Any]): pass\nclass New(Store[str, dict[int, bytes]]): pass"
    module = load(STORE + subclasses, future=False)
    machine = module.Old().__machine__()
    machine.apply(1, Call(module.New.put, "a", {1: b"\xff"}).request)
    assert restored(module.New(), saved(machine.state)).items == {"a": {1: b"\xff"}}


def test_a_generic_mixin_keeps_its_place_in_the_mro():
    module = load(
        """
        class Echo[T]:
            @command
            def echo(self, value: T) -> T:
                return value
        class Doubling(Echo[Decimal]):
            @command
            def echo(self, value: Decimal) -> Decimal:
                return 2 * super().echo(value)
        @dataclass
        class Plain(Replicated, Echo[Decimal]): pass
        class Both(Plain, Doubling): pass
        """,
        future=False,
    )
    assert send(module.Plain().__machine__(), module.Plain.echo, Decimal(2)) == Decimal(2)
    assert send(module.Both().__machine__(), module.Both.echo, Decimal(2)) == Decimal(4)


@pytest.mark.parametrize("padding", [0, 20_000])
def test_a_logged_call_that_a_type_variable_let_through_still_replays(padding):
    machine = load(f"{STORE}\nclass Prices(Store[str]): pass", future=False).Prices().__machine__()
    call = b'put {"key":"%s","value":[1]}' % (b"a" * padding)
    with pytest.raises(InvalidRequest, match="Expected `decimal`"):
        machine.check_command(call)
    machine.apply(1, call)
    assert machine.state.items == {"a" * padding: [1]}


@both_ways
@pytest.mark.parametrize(
    ("definitions", "hint", "value"),
    [
        ("", "list[set[int]]", "[{1}]"),
        ("", "date | None", "date(2024, 1, 1)"),
        ("type Maybe[T] = T | None", "Maybe[Decimal]", "Decimal(1)"),
        ("type Pair[A, B = A] = tuple[A, B]", "Pair[UUID]", "(UUID(int=1), UUID(int=2))"),
        ("type J = Decimal | list[J] | dict[int, J]", "J", "[{1: [Decimal(1)]}, []]"),
        ("type Tree[T] = T | tuple[Tree[T] | None, ...]", "Tree[bytes]", "(b'a', (None, b'b'))"),
        ("@dataclass\nclass Box[T = Decimal]:\n v: T", "list[Box]", "[Box(Decimal(1))]"),
        ("@dataclass\nclass Day:\n date: date | None = None", "dict[str, Day]", "{'a': Day(date(2024, 1, 1))}"),
        ("@dataclass\nclass R:\n v: list[UUID]\n def list(self): ...", "R | None", "R([UUID(int=1)])"),
        ("type J = UUID | list[J]\nclass R(NamedTuple):\n v: J\n n: int = 0", "R", "R([[UUID(int=1)]])"),
        ("type J = UUID | list[J]\nclass R(TypedDict):\n v: J\n n: NotRequired[int]", "R", "{'v': [UUID(int=1)]}"),
        (
            "@dataclass\nclass Node[T = Decimal]:\n v: T\n rest: deque[Node] = field(default_factory=deque)",
            "Node",
            "Node(Decimal(1), deque([Node(Decimal(2))]))",
        ),
    ],
)
def test_a_hint_is_resolved_everywhere(definitions, hint, value, future):
    source = f"""
        @dataclass
        class State(Replicated):
            value: {hint} = None
            date: date | None = None

            @command
            def set(self, value: {hint}) -> {hint}:
                self.value = value
                return value

            @query
            def list(self) -> list[str]:
                return []
        """
    module = load(f"{definitions}\n{dedent(source)}", future)
    expected, state = eval(value, vars(module)), module.State
    machine = state(expected).__machine__()
    for request in machine.sample_requests:
        machine.apply(1, request) if isinstance(request, bytes) else machine.query(request)
    assert repr(send(machine, state.set, expected)) == repr(expected)
    assert repr(restored(state(), saved(machine.state)).value) == repr(expected)


@both_ways
def test_a_range_applies_at_every_depth_of_a_recursive_alias(future):
    source = """
        type Nested = Annotated[int, Between(0, 9)] | list[Nested | None]
        @dataclass
        class State(Replicated):
            @command
            def put(self, value: Nested) -> None: ...
        """
    with pytest.raises(InvalidRequest, match="between 0 and 9"):
        load(source, future).State().__machine__().check_command(b'put {"value":[[null,[10]]]}')


@both_ways
@pytest.mark.parametrize("place", ["field", "parameter", "result"])
@pytest.mark.parametrize(
    ("definitions", "hint", "message"),
    [
        ("if TYPE_CHECKING:\n from fractions import Fraction", "list[Fraction]", "name 'Fraction' is not defined"),
        ("T = TypeVar('T')", "list[T]", "the type variable T has no value"),
        ("@dataclass\nclass Box[T]:\n v: T", "Box", "Box.v: the type variable T has no value"),
        ("type Maybe[T] = T | None", "Maybe", "the type variable T has no value"),
        ("type Broken = list[Missing]", "Broken", "name 'Missing' is not defined"),
        ("type Loop = Loop | int", "Loop", "refers to itself outside a collection"),
        ("type Grows[T] = list[Grows[list[T]]]", "Grows[int]", "expands without end"),
        ("Old = Union[int, list['Old']]", "Old", "Use a `type` statement"),
        ("", "len[int]", "can't be evaluated"),
    ],
)
def test_a_hint_that_cannot_be_resolved_is_refused_by_name(definitions, hint, message, place, future):
    hints = dict.fromkeys(["field", "parameter", "result"], "int") | {place: hint}
    source = """
        @dataclass
        class State(Replicated):
            other: int = 0
            value: {field} = None
            @command
            def put(self, first: int, value: {parameter}) -> {result}: ...
        """
    name = {
        "field": r"State\.value",
        "parameter": r"State\.put at .*: value",
        "result": r"State\.put at .*: the result",
    }
    with pytest.raises(TypeError, match=f"{name[place]}: .*{message}"):
        load(definitions + dedent(source).format(**hints), future).State().__machine__()


def returning_row(definitions, future):
    source = """
        @dataclass
        class State(Replicated):
            @command
            def rows(self) -> list[Row | None]:
                return [{"a": 1}]
        """
    return load(f"{definitions}\n{dedent(source)}", future).State


@both_ways
@pytest.mark.parametrize(
    "definitions",
    [
        "class Row(TypedDict, extra_items=int):\n a: int",
        "class Row(TypedDict, extra_items=None): pass",
        "class Base[T](TypedDict, extra_items=T):\n a: T\nclass Row(Base[int]): pass",
        "type J = int | list[J]\nclass Row(TypedDict, extra_items=int):\n a: J",
    ],
)
def test_extra_items_are_refused_instead_of_dropped(definitions, future):
    with pytest.raises(TypeError, match=r"State\.rows at .*: the result: the extra_items of Row can't be stored"):
        returning_row(definitions, future)().__machine__()


@pytest.mark.parametrize(
    "definitions",
    [
        "class Row(TypedDict):\n a: int",
        "class Base[T](TypedDict):\n a: T\nclass Row(Base[int]): pass",
        "class Row(TypedDict, closed=True):\n a: int",
        "class Row(TypedDict, extra_items=Never):\n a: int",
        "class Base(TypedDict, extra_items=ReadOnly[int]):\n a: int\nclass Row(Base, closed=True): pass",
    ],
)
def test_a_typed_dict_without_extra_items_is_accepted(definitions):
    state = returning_row(definitions, future=False)
    assert send(state().__machine__(), state.rows) == [{"a": 1}]


@both_ways
def test_a_constant_and_self_may_have_hints_that_only_type_checkers_see(future):
    source = """
        if TYPE_CHECKING:
            from fractions import Fraction
        @dataclass
        class State(Replicated):
            HALF: ClassVar[Fraction] = None
            value: int = 0
            @command
            def put(self: Fraction, value: int) -> int:
                return value
        """
    state = load(source, future).State
    assert send(restored(state(), saved(state())).__machine__(), state.put, 1) == 1

"""Derived calls cover what a server accepts, and nothing else."""

import re
from collections import Counter, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum, Flag
from random import Random
from typing import Annotated, Any, Generic, Literal, NamedTuple, NotRequired, Required, TypedDict, TypeVar
from uuid import UUID

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import Meta
from msgspec import inspect as types

from raftsim.machine import InvalidRequest
from raftsim.replicated import Between, Call, command, examples, extremes
from raftsim.replicated.choices import choices_of
from raftsim.replicated.examples import Examples, typed_arguments
from raftsim.replicated.extremes import NeverFinishes, cpu_limit, extreme_advice, require_termination
from raftsim.replicated.methods import method_of
from raftsim.replicated.scalars import SCALAR_TYPES
from raftsim.replicated.shapes import Shape
from raftsim.replicated.values import to_plain
from tests.replicated.test_adapter import Color, Point, Tree, box, restored, saved

T = TypeVar("T")


class Access(Flag):
    READ = 1
    WRITE = 2


class User(TypedDict):
    name: Required[str]
    credit: NotRequired[Decimal]


@dataclass
class Page(Generic[T]):  # noqa: UP046 - users still write this form
    items: deque[T]


@dataclass
class Bill(Page[Decimal]):
    pass


class Key(NamedTuple):
    id: UUID
    day: date


SCALAR_HINTS = [None, bool, int, float, str, bytes, bytearray, Decimal, UUID, date, datetime, time, timedelta]
HINTS = [
    *SCALAR_HINTS,
    *(Color, Access, Literal["a", 1], int | str | None, datetime | None),
    *(list[float], tuple[int, ...], tuple[bool, Decimal], set[int], frozenset[Key], Sequence[UUID], deque[date]),
    *(dict[str, timedelta], dict[UUID, bool], Mapping[int, Color], Counter[str], frozendict[str, int]),
    *(Point, User, Page[time], Bill),
]
YEARS = Between(datetime(2030, 1, 1, tzinfo=UTC), datetime(2040, 1, 1, tzinfo=UTC))
CONSTRAINED = [
    Annotated[int, Meta(gt=5000, multiple_of=7)],
    Annotated[float, Meta(gt=0.2, lt=0.3)],
    Annotated[bytes, Meta(min_length=16, max_length=16)],
    Annotated[datetime, Meta(tz=False)],
    Annotated[datetime, YEARS],
    Annotated[time, Between(time(9), time(17))],
    Annotated[Decimal | None, Between(5000, 6000, places=1)],
    Annotated[set[int], Meta(min_length=20, max_length=30)],
]


def put(hint):
    return method_of(type(box(hint, None)).put)


def generated(method, count, **options):
    rng = Random(0)
    source = Examples(None, lambda: rng.getrandbits(8), **options)
    return [source.arguments(method) for _ in range(count)]


def accepts(hint, value):
    state = box(hint, None)
    try:
        state.__machine__().check_command(Call(type(state).put, value).request)
    except TypeError, InvalidRequest:
        return False
    return True


def traits(value):
    """Return what code could treat differently in a value, without relying on the generator's own tables."""
    kind = type(value).__name__
    if is_dataclass(value):
        return {kind}.union(*(traits(getattr(value, field.name)) for field in fields(value)))
    if isinstance(value, dict | list | tuple | set | frozenset | deque):
        items = [*value, *value.values()] if isinstance(value, dict) else value
        return {(kind, "large" if len(value) > 200 else min(len(value), 2))}.union(*map(traits, items))
    if isinstance(value, Enum | bool | None):
        return {value}
    if isinstance(value, str | bytes | bytearray):
        return {(kind, "ASCII", value.isascii()), (kind, "empty", not value), (kind, "long", len(value) > 1000)}
    if isinstance(value, UUID):
        return {kind}
    found = {(kind, "naive", value.tzinfo is None)} if isinstance(value, datetime | time) else set()
    if isinstance(value, datetime | time):
        found.add((kind, "offset", bool(value.utcoffset())))
    if isinstance(value, date):
        found.add((kind, (value.year > 9000) - (value.year < 1000)))
    if isinstance(value, int | float | Decimal | timedelta):
        number = value.total_seconds() if isinstance(value, timedelta) else value
        size = "huge" if abs(number) > 1e12 else "tiny" if 0 < abs(number) < 1e-3 else "ordinary"
        found |= {(kind, size), (kind, (number > 0) - (number < 0))}
    return found


def test_every_scalar_type_is_compared():
    assert {type(Shape(hint).info) for hint in SCALAR_HINTS} == set(SCALAR_TYPES) - {
        types.AnyType,
        types.MemoryViewType,
    }


@pytest.mark.parametrize("hint", HINTS, ids=str)
@pytest.mark.hypothesis
def test_generated_values_cover_what_the_server_accepts(hint, monkeypatch):
    monkeypatch.setattr(examples, "_CALLS_PER_EXTREME", 2)
    monkeypatch.setattr(examples, "_EXTREMES_PER_LARGE_COLLECTION", 32)
    monkeypatch.setattr(examples, "_ATTEMPTS", 1)  # so that a refused value isn't replaced
    method = put(hint)
    values = [typed_arguments(method, arguments)["value"] for arguments in generated(method, 500)]
    covered = set().union(*map(traits, values))
    if Shape(hint).contains(types.CollectionType, types.DictType):
        assert any(trait[1:] == ("large",) for trait in covered if type(trait) is tuple)

    @given(strategy_for(hint))
    def compare(value):
        if accepts(hint, value):
            assert traits(typed_arguments(method, {"value": examples._json_form(value)})["value"]) <= covered

    compare()


def strategy_for(hint):
    zones = st.sampled_from([None, UTC, datetime.fromisoformat("2024-01-01T00:00-08:00").tzinfo])
    special = {
        datetime: st.datetimes(timezones=zones),
        time: st.times(timezones=zones),
        Page[time]: st.builds(Page, st.lists(st.times(timezones=zones)).map(deque)),
        Bill: st.builds(Bill, st.lists(st.decimals()).map(deque)),
        frozendict[str, int]: st.dictionaries(st.text(), st.integers()).map(frozendict),
        Counter[str]: st.dictionaries(st.text(), st.integers()).map(Counter),
    }
    return special[hint] if hint in special else st.from_type(type(None) if hint is None else hint)


@pytest.mark.parametrize("hint", [*HINTS, *CONSTRAINED, Any, Tree, memoryview], ids=str)
def test_a_generated_value_survives_a_call_and_a_snapshot(hint, monkeypatch):
    monkeypatch.setattr(examples, "_CALLS_PER_EXTREME", 2)
    monkeypatch.setattr(examples, "_ATTEMPTS", 1)
    method = put(hint)
    for arguments in generated(method, 12):
        value = typed_arguments(method, arguments)["value"]
        assert method.decode_arguments(method.encode_call([value], {})[4:]) == {"value": value}
        if hint is not memoryview:
            assert restored(box(hint, None), saved(box(hint, value))).value == value


def test_extremes_are_rare_and_optional():
    method = put(tuple[datetime, Decimal, list[str]])
    assert 10 < sum(bool(extreme_advice(method, arguments)) for arguments in generated(method, 400)) < 40
    assert not any(extreme_advice(method, arguments) for arguments in generated(method, 100, extremes=False))


@pytest.mark.parametrize("hint", [*SCALAR_HINTS, Any], ids=str)
def test_the_advised_hint_refuses_the_extreme_value(hint):
    for value in (value for group in choices_of(Shape(hint)).extremes for value in group):
        advice = extreme_advice(put(list[hint]), {"value": [examples._json_form(value)]})
        assert advice.startswith("In put, value[...] is ")
        for narrower in re.findall(r"type hint like (.*?)(?: \(from .*\))?\.$", advice, re.MULTILINE):
            narrowed = eval(narrower)
            assert not accepts(narrowed, value)
            assert None not in generated(put(narrowed), 3)


def test_values_are_reused_from_the_state():
    key, rng = Key(UUID(int=77), date(1999, 9, 9)), Random(0)
    source = Examples({key: {UUID(int=78)}}, lambda: rng.getrandbits(8))
    method = put(tuple[Key, UUID])
    assert (key, UUID(int=78)) in [typed_arguments(method, source.arguments(method))["value"] for _ in range(30)]


@pytest.mark.parametrize(
    ("hint", "value", "message"),
    [
        (Decimal, Decimal("1e10000"), "value has the exponent 10000, but the limit is ±9999"),
        (dict[Decimal, int], {Decimal("1e-1000000"): 1}, r"value\[key\] has the exponent"),
        (list[User] | None, [{"name": "", "credit": Decimal("1e1000000")}], r"\['credit'\] has the exponent"),
        (Bill, Bill(deque([Decimal("1e1000000")])), r"value.items\[...\] has the exponent"),
        (Annotated[int, Between(0, 5)], 6, "between 0 and 5"),
        (Annotated[Annotated[int, Between(0, 5)], Between(-1, 9)], 6, "between 0 and 5"),
        (Annotated[Decimal, Between(0, 5, places=2)] | None, Decimal("0.001"), "2 decimal places"),
        (Annotated[datetime, YEARS], datetime(2035, 1, 1), "must have a time zone"),  # noqa: DTZ001
    ],
)
def test_a_limit_refuses_a_new_call_but_not_a_committed_one(hint, value, message):
    state = box(hint, None)
    machine, request = state.__machine__(), Call(type(state).put, value).request
    with pytest.raises(InvalidRequest, match=message):
        machine.check_command(request)
    machine.apply(1, request)
    assert restored(box(hint, None), saved(state)).value == value


def test_trailing_zeros_are_not_decimal_places():
    assert all(
        accepts(Annotated[Decimal, Between(0, 100, places=1)], Decimal(text)) for text in ("1.500", "0.00", "1e2")
    )


@pytest.mark.parametrize(
    "hint", [Annotated[str, Between("a", "b")], Annotated[date, YEARS], Annotated[float, Between(0, 1, places=2)]]
)
def test_a_range_that_does_not_fit_its_type_is_rejected(hint):
    with pytest.raises(TypeError, match=r"Box\.value: Between"):
        saved(box(hint, None))


@pytest.mark.linux
def test_only_the_users_code_is_interrupted_and_only_for_an_extreme_argument(monkeypatch):
    def encode(count):
        for number in range(count):
            msgspec.json.encode(number)

    monkeypatch.setattr(extremes, "_CPU_LIMIT_S", 0.001)
    with cpu_limit(lambda: False):
        encode(400_000)
    with cpu_limit(lambda: True):
        assert to_plain([[number] for number in range(10)] * 4000)  # like the checks of a large state
    with pytest.raises(NeverFinishes), cpu_limit(lambda: True):
        encode(1 << 63)


@pytest.mark.linux
def test_an_endless_call_is_found_on_a_copy_of_the_state(monkeypatch):
    @command
    def take(state, count: int) -> None:
        for _ in range(count):
            state.value += 1

    monkeypatch.setattr(extremes, "_CPU_LIMIT_S", 0.001)
    state = box(int, 0)
    with pytest.raises(NeverFinishes):
        require_termination(method_of(take), {"count": 1 << 63}, state)
    assert state.value == 0

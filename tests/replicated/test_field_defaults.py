"""A class can read a snapshot with fields that it lacks, if and only if they have their defaults."""

from collections import deque
from copy import deepcopy
from dataclasses import dataclass, field, make_dataclass
from decimal import Decimal
from functools import cache
from itertools import count
from typing import Any, NamedTuple

import pytest

from tests.replicated.test_adapter import box, restored, saved


@dataclass
class Limits:
    most: int = 5
    names: list[str] = field(default_factory=lambda: ["a"])


def with_field(cls, hint, default):
    """Return the next version of a dataclass. A callable `default` is a factory."""
    spec = field(default_factory=default) if callable(default) else field(default=default)
    return make_dataclass("New", [("added", hint, spec)], bases=(cls,))


@dataclass
class Order:
    number: int
    parts: list[int] = field(default_factory=list)


def at_top_level(hint, default, value):
    old = box(int, 7)
    return with_field(type(old), hint, default)(7, value), old


def nested(hint_of, build, parts=0):
    def states(hint, default, value):
        new = with_field(Order, hint, default)
        return (
            box(hint_of(new), build(lambda number: new(number, [0] * parts, deepcopy(value)))),
            box(hint_of(Order), build(lambda number: Order(number, [0] * parts))),
        )

    return states


@cache
def pair_of(order):
    return NamedTuple("Pair", [("size", int), ("order", order)])


def in_a_pair(order):
    item = order(1)
    return pair_of(type(item))(1 << 70, item)


PLACES = {
    "top level": at_top_level,
    "field": nested(lambda order: order | None, lambda order: order(1)),
    "large field": nested(lambda order: order, lambda order: order(1), parts=300),
    "many items": nested(lambda order: deque[order], lambda order: deque(map(order, range(70)))),
    "dicts": nested(
        lambda order: dict[int, dict[str, list[order]]], lambda order: {0: {}, 1: {"b": [], "a": [order(1)]}}
    ),
    "tuple": nested(pair_of, in_a_pair),
}


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(
    ("hint", "default", "value"),
    [
        (bool, False, False),
        (str | None, None, None),
        (float, 0, 0.0),
        (float, float("nan"), float("nan")),
        (dict[str, int], dict, {}),
        (set[str], lambda: {"a", "b", "c"}, {"c", "b", "a"}),
        (Limits, Limits, Limits()),
        (list[int], lambda: [0] * 250, [0] * 250),
    ],
)
def test_an_unused_field_allows_a_rollback(place, hint, default, value):
    new, old = PLACES[place](hint, default, value)
    assert saved(restored(old, saved(new))) == saved(old)
    assert saved(restored(new, saved(new))) == saved(new)


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(
    ("hint", "default", "value"),
    [
        (int | bool, 0, False),
        (Any, 1, 1.0),
        (float, 0.0, -0.0),
        (Decimal, Decimal(0), Decimal("0.00")),
        (dict[str, int], lambda: {"a": 1, "b": 2}, {"b": 2, "a": 1}),
        (Limits, Limits, Limits(names=[])),
        (list[int], lambda: [0] * 250, [0] * 251),
    ],
)
def test_a_used_field_prevents_a_rollback(place, hint, default, value):
    new, old = PLACES[place](hint, default, value)
    with pytest.raises(ValueError, match="unknown field 'added'"):
        restored(old, saved(new))


@pytest.mark.parametrize("place", PLACES)
def test_a_field_that_an_old_snapshot_lacked_is_in_the_next_one(place):
    new, old = PLACES[place](str, "", "")
    assert saved(restored(new, saved(old))) == saved(new)


def test_one_item_that_uses_a_field_prevents_a_rollback():
    new, old = PLACES["many items"](int, 0, 0)
    new.value[-2].added = 1
    with pytest.raises(ValueError, match="unknown field 'added'"):
        restored(old, saved(new))


def test_any_factory_of_the_replicated_class_counts_as_a_default():
    new, old = at_top_level(Limits, lambda: Limits(most=9), Limits(most=9))
    assert restored(old, saved(new)) == old


@pytest.mark.parametrize("place", ["field", "large field"])
def test_a_snapshot_never_runs_a_factory_that_could_vary(place):
    numbers = count()
    new, old = PLACES[place](list[int], lambda: [next(numbers) for _ in "x"], [0])
    with pytest.raises(ValueError, match="unknown field 'added'"):
        restored(old, saved(new))
    assert next(numbers) == 0


def test_classes_with_the_same_fields_keep_their_own_defaults():
    first, second = with_field(Order, int, 0), with_field(Order, int, 1)
    for values in ((1, 1), (0, 0)):
        new = box(tuple[first, second], (first(1, [], values[0]), second(1, [], values[1])))
        with pytest.raises(ValueError, match="unknown field 'added'"):
            restored(box(tuple[Order, Order], None), saved(new))


def test_an_unrelated_class_is_rejected_even_with_only_defaults():
    other = make_dataclass("Other", [("most", int, 5)], namespace={"state_version": 1})
    adapter = box(int, 0).__machine__()
    adapter.state = other()
    with pytest.raises(ValueError, match="unknown field 'most'"):
        restored(with_field(type(box(int, 0)), int, 0)(1), b"".join(adapter.snapshot()))


@pytest.mark.parametrize("place", ["top level", "field"])
def test_upgrade_state_receives_the_fields_that_have_their_defaults(place):
    stored, _ = PLACES[place](str, "", "")
    received = []

    class Next(type(box(int, 0))):
        state_version = 2

        @classmethod
        def upgrade_state(cls, version, fields):
            received.append((version, fields))
            return {"value": 1}

    restored(Next(0), saved(stored))
    expected = {"value": {"number": 1, "parts": [], "added": ""}} if place == "field" else {"value": 7, "added": ""}
    assert received == [(1, expected)]

"""A snapshot restores equal values of the same types, with the same sharing, or it's refused."""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import IntEnum
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest

from raftsim.machine import run_to_completion
from raftsim.replicated import Replicated, command
from tests.replicated.test_adapter import Point, Tree, box, restored, saved


class Level(IntEnum):
    LOW = 1


@dataclass(frozen=True)
class Price:
    cents: int


@dataclass(frozen=True)
class Basket:
    items: list[str]


@dataclass(eq=False)
class Handle:
    number: int

    def __post_init__(self):
        assert self.number >= 0


UNDER_ANY = [
    (1, ("a", [2.5, None])),
    {1},
    frozenset({(1, 2)}),
    deque([1 << 70]),
    Counter("aab"),
    OrderedDict(b=1, a=(2,)),
    frozendict(a={1}),
    bytearray(b"\xff"),
    Decimal("1.10"),
    UUID(int=1),
    datetime(2024, 1, 1, tzinfo=UTC),
    date(2024, 2, 29),
    time(12, 30),
    timedelta(days=1, microseconds=1),
    {(1, Decimal(2)): "tuple", frozenset({1}): "frozenset", UUID(int=1): "UUID"},
]


@pytest.mark.parametrize("value", UNDER_ANY, ids=repr)
@pytest.mark.parametrize(
    ("hint", "place"),
    [
        (Any, lambda value: value),
        (dict, lambda value: {"a": value}),
        (tuple[int, Any] | None, lambda value: (1, value)),
        (list[Any], lambda value: [*range(1000), value]),
    ],
)
def test_a_built_in_type_survives_under_any(hint, place, value):
    state = box(hint, place(value))
    assert repr(restored(state, saved(state)).value) == repr(state.value)


def test_a_tuple_under_any_survives_an_upgrade():
    @dataclass
    class Old(Replicated):
        seats: dict[str, Any]

        @command
        def clear(self) -> None: ...

    @dataclass
    class New(Old):
        state_version = 2

        @classmethod
        def upgrade_state(cls, _version, fields):
            return {"seats": fields["seats"] | {"added": {1}}}

    assert restored(New({}), saved(Old({"ann": (1, 1)}))).seats == {"ann": (1, 1), "added": {1}}


def test_the_fingerprint_tells_a_tuple_from_a_list():
    assert box(Any, (1,)).__machine__().fingerprint() != box(Any, [1]).__machine__().fingerprint()


@pytest.mark.parametrize(
    ("hint", "value", "message"),
    [
        (Any, Price(1), "Box.value has the type Price, but would be restored as dict"),
        (dict[str, Any], {"a": Level.LOW}, r"Box.value\[...\] has the type Level, but would be restored as int"),
        (Any, [Point(1, 2.0)], "type Point, but would be restored as list"),
        (dict[str, int], defaultdict(int), "type defaultdict, but would be restored as dict"),
        (list[int], (1,), "type tuple, but would be restored as list"),
        (Sequence[int], (), "type tuple, but would be restored as list"),
        (Decimal, 0, "type int, but would be restored as Decimal"),
        (set[str], {UUID(int=1)}, "type UUID, but would be restored as str"),
        (dict[str, int], {UUID(int=1): 1}, r"Box.value\[key\] has the type UUID"),
        (tuple[int, int], (1,), "Box.value: Expected `array` of length 2"),
        (Any, deque(maxlen=1), "Box.value: a deque's maxlen"),
        (list[list[int]], [[]] * 2, "two items of Box.value have the same list"),
        (list[Basket], [Basket([])] * 2, r"two items of Box.value\[...\].items have the same list"),
        (tuple[Tree, list[Tree]], (tree := Tree(), [*(Tree() for _ in range(3000)), tree]), "the same Tree"),
    ],
)
def test_a_value_that_would_change_is_refused_by_name(hint, value, message):
    with pytest.raises(ValueError, match=message):
        saved(box(hint, value))


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (list[Price], [Price(1)] * 2),
        (list[tuple[str, Decimal]], [("a", Decimal(1))] * 2),
        (list[float | None], [1, float("nan")]),
        (datetime, datetime(2024, 10, 27, 2, 30, tzinfo=ZoneInfo("Europe/Berlin"))),
        (set[Handle], {Handle(1), Handle(2), Handle(3)}),
    ],
)
@pytest.mark.parametrize("is_compared", [False, True])
def test_immutable_objects_integers_and_zones_are_exempt(hint, value, is_compared):
    state = box(hint, value)
    if is_compared:
        type(state).__post_init__ = lambda _: None
    assert saved(restored(state, saved(state))) == saved(state)


@dataclass
class Shop(Replicated):
    orders: dict[int, Tree] = field(default_factory=dict)
    by_tag: dict[str, list[Tree]] = field(default_factory=dict)
    name: str = ""

    def __post_init__(self):
        self.name = self.name.lower()
        self.by_tag = defaultdict(list)
        for order in self.orders.values():
            self.by_tag["all"].append(order)

    @command
    def clear(self) -> None: ...


def test_post_init_may_restore_the_sharing_and_the_types():
    shop = restored(Shop(), saved(Shop({1: Tree()})))
    assert shop.by_tag["all"][0] is shop.orders[1]


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda shop: setattr(shop, "name", "Mixed"), "Shop.name would be restored with another value"),
        (lambda shop: shop.by_tag["all"].clear(), r"Shop.by_tag\[...\] would be restored with another value"),
        (lambda shop: shop.by_tag.update(all=[Tree()]), "after a restore, .* the same Tree instead of two"),
    ],
)
def test_post_init_may_not_change_the_state(change, message):
    shop = Shop({1: Tree()})
    change(shop)
    with pytest.raises(ValueError, match=message):
        saved(shop)


@pytest.mark.parametrize("count", [1, 3000])
def test_a_records_post_init_may_not_change_it(count):
    @dataclass
    class Payment:
        cents: int

        def __post_init__(self):
            self.cents *= 100

    payments = [Payment(0) for _ in range(count)]
    saved(box(list[Payment], payments))
    with pytest.raises(ValueError, match=r"Box.value\[...\].cents would be restored with another value"):
        saved(box(list[Payment], [*payments, Payment(1)]))


@pytest.mark.parametrize(
    ("post_init", "message"),
    [
        (lambda self: self.value[1].append(1), "another value"),
        (lambda self: self.value.append(tuple(self.value.pop())), "type list, but would be restored as tuple"),
        (lambda self: self.value.__setitem__(1, self.value[0]), "the same list instead of two"),
    ],
)
def test_post_init_is_checked_without_delaying_commands(post_init, message):
    state, calls = box(list[list[int]], [[], []]), []
    type(state).__post_init__ = lambda self: calls.append(post_init(self))
    machine = state.__machine__()
    parts = machine.snapshot()
    while not machine.prepare_to_apply():
        pass
    assert not calls
    with pytest.raises(ValueError, match=rf"Box\.value.* {message}"):
        list(parts)


def test_the_check_of_a_large_state_is_sliced():
    def slices(count):
        machine = box(list[Price], [Price(1)] * count).__machine__()
        parts = machine.snapshot()
        steps = 0
        while not machine.prepare_to_apply():
            steps += 1
        return steps - len(list(parts))

    assert slices(100_000) > slices(10_000) + 10


def test_tags_are_refused_while_a_member_could_not_read_them():
    machine = box(dict[str, Any], {"ann": (1, 1)}).__machine__()
    machine.class_defaults.allows_tags = False
    with pytest.raises(ValueError, match=r"Box\.value: a tuple under `Any` .* raftsim 0\.6\.0"):
        run_to_completion(machine.check_class_snapshot(machine.snapshot()))
    machine.state.value = {"ann": {(1, 1): [None]}}  # Every release restores a key as a tuple.
    machine = machine.state.__machine__()
    machine.class_defaults.allows_tags = False
    run_to_completion(machine.check_class_snapshot(machine.snapshot()))

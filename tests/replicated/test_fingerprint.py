"""A fingerprint tells states apart as a snapshot does, for every kind of value."""

from collections import Counter, deque
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple
from uuid import UUID

import pytest

from raftsim.replicated import Replicated
from raftsim.replicated.fingerprint import check_fingerprint, fingerprint, read_fingerprint

NOON = datetime(2024, 1, 1, 12, tzinfo=UTC)
SAME_INSTANT = NOON.astimezone(timezone(timedelta(hours=1)))


class Color(Enum):
    RED = 1
    BLUE = 2


class Point(NamedTuple):
    x: int
    y: int


@dataclass
class Visit:
    at: datetime


@pytest.mark.parametrize(
    ("hint", "first", "second"),
    [
        (datetime, NOON, SAME_INSTANT),
        (list[Visit], [Visit(NOON)], [Visit(SAME_INSTANT)]),
        (dict[str, Any], {"at": NOON}, {"at": SAME_INSTANT}),
        (time, NOON.timetz(), SAME_INSTANT.timetz()),
        (dict[date, timedelta], {NOON.date(): timedelta(1)}, {NOON.date(): timedelta(2)}),
        (Decimal, Decimal("1.0"), Decimal("1.00")),
        (dict[UUID, Color], {UUID(int=1): Color.RED}, {UUID(int=1): Color.BLUE}),
        (dict[Point, bytes], {Point(1, 2): b"a"}, {Point(2, 1): b"a"}),
        (dict[int, int], {1: 1, 2: 2}, {2: 2, 1: 1}),
        (float | None, float("inf"), None),
        (int, 1 << 70, 1 << 71),
        (deque[int], deque([1]), deque([2])),
        (Counter[str], Counter("a"), Counter("b")),
        (set[str], {"a"}, {"b"}),
    ],
)
def test_different_states_have_different_valid_fingerprints(hint, first, second):
    cls = make_dataclass("State", [("value", hint)], bases=(Replicated,))
    fingerprints = [fingerprint(cls(value)) for value in (first, second)]
    for data in fingerprints:
        check_fingerprint(cls, data)
    assert len({repr(read_fingerprint(cls, data)) for data in fingerprints}) == 2


@dataclass
class Cached(Replicated):
    cache: dict[str, int] = field(default_factory=dict)

    def __post_init__(self):
        self.cache = {}


def test_post_init_doesnt_hide_a_change():
    state = Cached()
    state.cache["a"] = 1
    assert read_fingerprint(Cached, fingerprint(state)) == {"cache": {"a": 1}}


def test_a_value_of_the_wrong_type_fails_the_check():
    state = Cached()
    state.cache["a"] = None
    with pytest.raises(ValueError, match="Expected `int`"):
        check_fingerprint(Cached, fingerprint(state))

"""The search without a cluster reaches commands that depend on each other, and shrinks what it finds."""

import sys
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import partial
from random import Random
from typing import Annotated

import pytest
from msgspec import Meta

from raftsim.replicated import Between, Replicated, command, extremes
from raftsim.replicated.examples import Examples
from raftsim.replicated.schema import methods_of
from raftsim.testing.class_search import search
from raftsim.testing.class_search.checked_instance import Subject
from raftsim.testing.class_search.comparisons import boundaries
from raftsim.testing.class_search.search import search_calls
from raftsim.testing.machine_factory import factory_for
from tests.hashseeds import outputs
from tests.testing.class_search import shops

NOON = datetime(2030, 1, 1, 12, tzinfo=UTC)


def balanced(_request, _response, shop):
    assert shop.is_balanced()


def findings_for(shop):
    return search_calls(Subject(factory_for(shop), methods_of(shop), {}, lambda: {"balanced": balanced}), examples=1)


def test_every_command_of_a_correct_class_succeeds():
    tracer = sys.gettrace()
    findings = findings_for(shops.Shop)
    assert (findings.failure, findings.notes) == (None, {})
    assert all(findings.tallies[name].results["ok"] >= 30 for name in ("order", "pay", "refund"))
    assert any(call.method.name == "refund" for start in findings.starts for call in start)
    assert sys.gettrace() is tracer


@pytest.mark.parametrize(
    ("shop", "message", "methods"),
    [
        (shops.RefundsTwice, "balanced failed", "order pay refund refund"),
        (shops.RejectsLate, "changed the state before it raised", "order pay refund"),
        (shops.Undeclared, "isn't in its `raises`: KeyError", "order pay refund"),
        (shops.HiddenCounter, "after a restart", "order order pay pay refund refund"),
        (shops.WrongType, "can't be saved", "order pay refund"),
        (shops.WrongResult, "doesn't match its hint", "customers order pay"),
        (shops.UnorderedQuery, "two processes differ", "customers order order"),
    ],
)
def test_a_deep_bug_is_found_and_shrunk(shop, message, methods):
    failure = findings_for(shop).failure
    assert message in str(failure.error)
    assert sorted(call.method.name for call in failure.calls) == methods.split()


@dataclass
class Nothing:
    pass


@dataclass
class Unusual(Replicated):
    zero: int = 0
    unknown: Decimal = Decimal("NaN")
    raw: bytearray = field(default_factory=bytearray)

    @command
    def store(self, step: Annotated[int, Meta(gt=0, le=9)], rate: Decimal, raw: bytearray, _: Nothing) -> Nothing:
        if step <= 0:
            pytest.fail("a method got an argument that its type hint refuses")
        self.raw = raw[:step] if rate else bytearray()
        return Nothing()


def test_unusual_values_and_constraints():
    assert search_calls(Subject(factory_for(Unusual), methods_of(Unusual)), examples=1).failure is None


def test_slow_methods_end_the_search_with_a_note(monkeypatch):
    monkeypatch.setattr(search, "_CPU_S_PER_CALL", 0)
    assert "slow" in findings_for(shops.Shop).notes


@pytest.mark.soak
def test_the_search_does_not_depend_on_the_hash_seed():
    program = f"import {__name__} as t; print(t.findings_for(t.shops.Shop).tallies)"
    first, second = outputs(program)
    assert first == second


@pytest.mark.parametrize(
    ("value", "method", "expected"),
    [
        (1, lambda amount: 0 < amount <= 70, [70, 0]),
        (1, lambda amount: 30 + 2 * amount > 100, [35]),
        (Decimal(1), lambda amount: Decimal("9.50") - amount < 0, [Decimal("9.50")]),
        (NOON, lambda now: now - NOON >= timedelta(hours=1), [NOON + timedelta(hours=1)]),
        ("a", lambda code: f"{6 * 7}" == code, ["42"]),
        (1, lambda number: number == "one" or number / 0, []),
    ],
)
def test_boundaries(value, method, expected):
    assert boundaries(value, method) == expected


@dataclass
class Leases(Replicated):
    expiries: dict[str, datetime] = field(default_factory=dict)

    @command(raises=KeyError)
    def acquire(self, key: str, expiry: datetime) -> None:
        if key in self.expiries:
            raise KeyError(key)
        self.expiries[key] = expiry

    @command(raises=KeyError)
    def reap(self, key: str, now: Annotated[datetime, Meta(tz=True)]) -> bool:
        return self.expiries[key] < now


@pytest.mark.parametrize("seed", range(3))
def test_an_extreme_value_that_only_breaks_a_later_call_is_always_found(seed, monkeypatch):
    monkeypatch.setattr(search, "_MIN_CALLS", 600)
    failure = search_calls(Subject(factory_for(Leases), methods_of(Leases)), examples=0, seed=seed).failure
    assert "offset-naive" in str(failure.error)
    assert [call.method.name for call in failure.calls] == ["acquire", "reap"]


@dataclass
class Hall(Replicated):
    seats: int = 0

    @command
    def resize(self, seats: Annotated[int, Between(0, 10**12)]) -> None:
        self.seats = seats


@pytest.mark.linux
def test_an_invariant_that_loops_over_a_huge_value_is_interrupted(monkeypatch):
    def each_seat(_request, _response, hall):
        assert all(seat >= 0 for seat in range(hall.seats))

    monkeypatch.setattr(extremes, "_CPU_LIMIT_S", 0.02)
    failure = search_calls(Subject(factory_for(Hall), methods_of(Hall), {}, lambda: {"seats": each_seat}), 1).failure
    assert "each_seat was still running" in str(failure.error)


@dataclass
class Money:
    amount: Decimal

    def __post_init__(self):
        self.amount = self.amount.quantize(Decimal("0.01"))  # This raises for a huge number.


@dataclass
class Till(Replicated):
    last: Money | None = None

    @command
    def ring(self, price: Money) -> None:
        self.last = price


def test_an_argument_that_a_server_refuses_with_any_exception_is_skipped():
    assert search_calls(Subject(factory_for(Till), methods_of(Till)), examples=1).failure is None
    examples = Examples(Till(), partial(Random(0).getrandbits, 8))
    assert all(examples.arguments(methods_of(Till)["ring"]) for _ in range(200))

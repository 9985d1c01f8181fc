"""A declared exception reaches the caller as it was, or a simulation says which annotation it needs."""

import re
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from enum import StrEnum
from math import nan
from uuid import UUID

import pytest

from raftsim.replicated import Replicated, command, query
from raftsim.replicated.rejections import lost_in_transit, pack_rejection, unpack_rejection
from raftsim.scenario import Cluster, InvariantBroken
from tests.replicated.test_adapter import Point, Tree


class Reason(StrEnum):
    LATE = "late"


class Declined(Exception):
    def __init__(self, *args, **attributes):
        super().__init__(*args)
        vars(self).update(attributes)


@dataclass(slots=True)
class Short(Exception):
    missing: Decimal
    rate: float = 0


@dataclass
class Wallet(Replicated):
    @command
    def open(self) -> None: ...

    @command(raises=Declined)
    def pay(self, amount: Decimal) -> None:
        raise Declined("short", missing=amount)

    @command(raises=KeyError)
    def close(self, account: UUID) -> None:
        raise KeyError(account)

    @query(raises=Declined)
    def quote(self, amount: Decimal) -> None:
        raise Declined("short", missing=amount)


def received(error):
    return unpack_rejection(pack_rejection(error), (type(error),))


LOST = [
    Decimal("1.50"),
    UUID(int=1),
    Reason.LATE,
    Point(1, 2.0),
    Tree(),
    (1, "a"),
    {2, 1},
    {"a": [date(2024, 1, 1), None]},
]


@pytest.mark.parametrize("value", LOST, ids=repr)
@pytest.mark.parametrize("is_attribute", [True, False])
def test_the_advised_annotation_keeps_a_value(value, is_attribute):
    args, attributes = ((), {"detail": value}) if is_attribute else (("why", value), {})
    advice = lost_in_transit(Declined(*args, **attributes)).description
    name, hint = re.search(r"Add the annotation `(\w+): (.*)`", advice).groups()
    error = type("Fixed", (Declined,), {"__annotations__": {name: eval(hint)}})(*args, **attributes)
    assert not lost_in_transit(error)
    assert repr((received(error).args, vars(received(error)))) == repr((args, attributes))


@pytest.mark.parametrize(
    "error",
    [Declined("a", 1, None, [nan], limits={"a": b"1"}), Declined(ValueError("why")), KeyError("a"), Short(Decimal(1))],
    ids=repr,
)
def test_a_rejection_that_survives_is_not_reported(error):
    assert not lost_in_transit(error)


def test_a_dataclass_with_slots_keeps_its_fields():
    assert received(Short(Decimal("1.50"))) == Short(Decimal("1.50"))


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        (KeyError(UUID(int=1)), "your own subclass with the annotation `args: tuple[UUID]`"),
        (Declined(cause=object()), "can't be sent"),
        (Short(date(2024, 1, 1)), "Change the annotation to `missing: date`"),
    ],
    ids=["built-in", "unsupported", "wrong"],
)
def test_other_losses_have_their_own_advice(error, advice):
    assert advice in lost_in_transit(error).description


@pytest.mark.parametrize("method", [Wallet.pay, Wallet.quote])
def test_a_simulation_fails_and_names_the_annotation(method):
    def run():
        with Cluster.simulated(machine=Wallet) as cluster:
            cluster.wait_for_leader()
            cluster.call(Wallet.open).unwrap()
            cluster.call(method, Decimal("1.50"))

    with pytest.raises(InvariantBroken, match=f"Wallet.{method.__name__} .* Add the annotation `missing: Decimal`"):
        run()


def test_a_changed_argument_only_gets_a_note_unless_it_is_annotated():
    with Cluster.simulated(machine=Wallet) as cluster:
        cluster.wait_for_leader()
        assert cluster.call(Wallet.close, UUID(int=1)).rejection.args == (str(UUID(int=1)),)
        assert "`args: tuple[UUID]`" in cluster._context.target.reference.notes()["rejection"]
    annotated = type("Annotated", (Exception,), {"__annotations__": {"args": tuple[int]}})
    assert not lost_in_transit(annotated(UUID(int=1))).is_harmless

"""A clock is virtual no matter where it was stored before the run, and real again afterward."""

import asyncio
import datetime as dt
import gc
import sched
import sys
import time
from collections import defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from types import SimpleNamespace
from typing import Any, NamedTuple, NoReturn

import pytest

from raftsim.testing import SimulationWarning, VirtualCluster, simulate

pytestmark = pytest.mark.integration


VIRTUAL_YEAR = 2023
Clock = Callable[[], Any]


class Settings(NamedTuple):
    clock: Clock


@dataclass(frozen=True)
class Plain:
    clock: Clock


@dataclass(frozen=True, slots=True)
class Slotted:
    clock: Clock


def store_everywhere(clock: Clock) -> dict[str, Clock]:
    """Return functions that each read `clock` from a different kind of place."""

    class Service:
        attribute = clock
        static = staticmethod(clock)

    @dataclass
    class Record:
        created: Any = field(default_factory=clock)

    return {
        "default": lambda now=clock: now(),
        "keyword-only default": lambda *, now=clock: now(),
        "closure": lambda: clock(),  # noqa: PLW0108
        "class attribute": lambda: Service().attribute(),
        "static method": lambda: Service().static(),
        "default factory": lambda: Record().created,
        "instance": partial(lambda holder: holder.clock(), Plain(clock)),
        "slot": partial(lambda holder: holder.clock(), Slotted(clock)),
        "namespace": partial(lambda holder: holder.clock(), SimpleNamespace(clock=clock)),
        "named tuple": partial(lambda holder: holder.clock(), Settings(clock)),
        "nested tuple": partial(lambda holder: holder[1][0](), (clock, (clock,))),
        "list": partial(lambda holder: holder[0](), [clock]),
        "deque": partial(lambda holder: holder[0](), deque([clock])),
        "defaultdict": partial(lambda holder: holder[object()], defaultdict(clock)),
        "dictionary": clock,
        "partial": partial(clock),
        "partial's keyword": partial(lambda now: now(), now=clock),
    }


def is_virtual(reading: Any) -> bool:
    return (time.gmtime(reading).tm_year if isinstance(reading, float) else reading.year) == VIRTUAL_YEAR


@pytest.mark.filterwarnings("ignore:.*a timestamp from an earlier run")  # The defaultdict keeps its readings.
@pytest.mark.parametrize(("owner", "name"), [(time, "time"), (dt.datetime, "now"), (dt.date, "today")])
def test_stored_clock_is_virtual_during_each_run(owner: object, name: str) -> None:
    readers = store_everywhere(getattr(owner, name))

    def virtual_places() -> list[str]:
        return [place for place, read in readers.items() if is_virtual(read())]

    for seed in range(2):
        assert simulate(lambda _: asyncio.to_thread(virtual_places), seed) == list(readers)
        assert virtual_places() == []
        assert readers["dictionary"] == getattr(owner, name)


def test_clock_that_moves_between_runs_is_found_again() -> None:
    first, second = [time.time], list[Clock]()
    assert is_virtual(simulate(lambda _: asyncio.to_thread(first[0])))
    second.append(first.pop())
    assert is_virtual(simulate(lambda _: asyncio.to_thread(second[0])))
    assert second[0] is time.time


def test_consecutive_runs_do_not_search_the_heap(monkeypatch: pytest.MonkeyPatch) -> None:
    for _ in range(2):  # The first run may import modules that store clocks.
        simulate(lambda _: asyncio.sleep(0))
    monkeypatch.delattr(gc, "get_referrers")
    simulate(lambda _: asyncio.sleep(0))


@pytest.mark.parametrize("age", [list, gc.freeze, partial(gc.collect, 1)], ids=["young", "frozen", "old"])
def test_clock_method_that_is_stored_between_runs_is_found(age: Callable[[], object]) -> None:
    for _ in range(2):
        simulate(lambda _: asyncio.sleep(0))
    holder = Plain(dt.datetime.now)
    age()
    assert is_virtual(simulate(lambda _: asyncio.to_thread(holder.clock)))


def test_frozen_object_is_found() -> None:
    holder = Plain(time.time)
    gc.freeze()
    assert is_virtual(simulate(lambda _: asyncio.to_thread(holder.clock)))


def test_field_that_the_program_changes_keeps_its_new_value() -> None:
    holder = SimpleNamespace(clock=time.time)
    simulate(lambda _: asyncio.to_thread(setattr, holder, "clock", float))
    assert holder.clock is float


def test_preexisting_scheduler_sleeps_in_virtual_time() -> None:
    scheduler, steps = sched.scheduler(), list[str]()

    async def main(cluster: VirtualCluster) -> None:
        scheduler.enter(2, 0, steps.append, ["job"])
        cluster.after(1, steps.append, "action")
        await asyncio.to_thread(scheduler.run)

    simulate(main)
    assert steps == ["action", "job"]


def test_clock_that_cannot_be_replaced_is_reported() -> None:
    readings = iter(time.time, None)
    with pytest.warns(SimulationWarning, match=r"a callable_iterator object stored time\.time before the run"):
        simulate(lambda _: asyncio.sleep(0))
    del readings


def test_lazy_objects_are_not_evaluated(monkeypatch: pytest.MonkeyPatch) -> None:
    lookups: list[str] = []

    class Lazy:
        def __init__(self) -> None:
            self.clock = time.time

        def __getattribute__(self, name: str) -> NoReturn:
            lookups.append(name)
            raise AttributeError(name)

    monkeypatch.setitem(globals(), "settings", Lazy())
    monkeypatch.setitem(sys.modules, "lazy_module", Lazy())
    simulate(lambda _: asyncio.sleep(0))
    assert lookups == []

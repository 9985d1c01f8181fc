"""The node's clock on each supported event loop."""

import asyncio
import math
import time
from collections.abc import Callable
from types import ModuleType, SimpleNamespace
from unittest.mock import Mock

import pytest

from raftsim.network import clock as clock_module
from raftsim.network.clock import FaultyClock, LoopClock
from raftsim.network.event_loop import loop_factory
from raftsim.server.faults.clock_model import ClockModel
from tests.polling import eventually

LOOPS = [pytest.param(asyncio.new_event_loop, id="asyncio"), pytest.param(loop_factory(), id="installed")]
Factory = Callable[[], asyncio.AbstractEventLoop]


@pytest.mark.parametrize("factory", LOOPS)
def test_timer_never_fires_early(factory: Factory) -> None:
    async def main() -> None:
        clock, turns = LoopClock(), list[float]()
        clock.start(lambda: turns.append(clock.now()))
        deadline = clock.now() + 0.02
        clock.wake_at(deadline + 100)
        clock.wake_at(deadline)
        await eventually(lambda: turns)
        assert len(turns) == 1
        assert turns[0] >= deadline

    with asyncio.Runner(loop_factory=factory) as runner:
        runner.run(main())


@pytest.mark.parametrize("factory", LOOPS)
def test_later_deadline_replaces_earlier_deadline(factory: Factory) -> None:
    async def main() -> None:
        clock, turns = LoopClock(), list[float]()
        clock.start(lambda: turns.append(clock.now()))
        begin = clock.now()
        for step in range(1, 6):
            clock.wake_at(begin + 0.01 * step)
        await eventually(lambda: turns)
        assert turns[0] >= begin + 0.05

    with asyncio.Runner(loop_factory=factory) as runner:
        runner.run(main())


async def test_scheduled_turns_are_coalesced_and_run_after_pending_input() -> None:
    order: list[str] = []
    clock = LoopClock()
    clock.start(lambda: order.append("turn"))
    loop = asyncio.get_running_loop()
    loop.call_soon(order.append, "input")
    for _ in range(3):
        clock.schedule_turn()
    await eventually(lambda: "turn" in order)
    assert order == ["input", "turn"]
    clock.schedule_turn()
    await eventually(lambda: order.count("turn") == 2)


async def test_stop_cancels_timers_and_scheduled_turns() -> None:
    turns: list[None] = []
    clock = LoopClock()
    clock.start(lambda: turns.append(None))
    clock.wake_at(math.inf)
    clock.wake_at(clock.now())
    clock.schedule_turn()
    clock.stop()
    later = asyncio.Event()
    asyncio.get_running_loop().call_later(0.01, later.set)
    await later.wait()
    assert turns == []


async def test_wall_ns_returns_system_time() -> None:
    before = time.time_ns()
    assert before <= LoopClock().wall_ns() <= time.time_ns()


def use_virtual_time(monkeypatch: pytest.MonkeyPatch, *modules: ModuleType) -> Callable[[], float]:
    """Make the running loop skip ahead to its next timer, and return its clock, which starts at 1,000 s.

    `modules` read the same clock. The loop no longer waits for real sockets or threads while a timer is pending.
    """
    loop = asyncio.get_running_loop()
    selector = vars(loop)["_selector"]
    select = selector.select
    now_s = 1000.0

    def skip_wait(timeout_s: float | None) -> object:
        nonlocal now_s
        now_s += timeout_s or 0
        return select(None if timeout_s is None else 0)

    monkeypatch.setattr(selector, "select", skip_wait)
    monkeypatch.setattr(loop, "time", lambda: now_s)
    for module in modules:
        monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=loop.time, time_ns=lambda: round(now_s * 1e9)))
    return loop.time


@pytest.mark.parametrize("clock_type", [LoopClock, FaultyClock])
@pytest.mark.parametrize(
    ("deadlines", "expected"),
    [([1000.25], [1000.25]), ([999], [1000]), ([1005, 1002], [1002]), ([1002, 3005], [3005]), ([1002, math.inf], [])],
)
async def test_turn_runs_at_the_last_requested_deadline(monkeypatch, clock_type, deadlines, expected) -> None:
    now = use_virtual_time(monkeypatch, clock_module)
    clock, turns = clock_type(), []
    clock.start(lambda: turns.append(now()))
    for deadline in deadlines:
        clock.wake_at(deadline)
    await asyncio.sleep(5000)
    assert turns == expected


async def test_postponing_the_deadline_reuses_the_timer(monkeypatch: pytest.MonkeyPatch) -> None:
    """Almost every turn postpones the deadline, so a timer per call would be expensive."""
    loop = asyncio.get_running_loop()
    call_later = Mock(wraps=loop.call_later)
    monkeypatch.setattr(loop, "call_later", call_later)
    clock = LoopClock()
    clock.start(lambda: None)
    start = clock.now()
    for delay_s in (10, 10, 11, 12):
        clock.wake_at(start + delay_s)
    clock.stop()
    clock.wake_at(start)
    assert call_later.call_count == 1


async def test_clock_fault_skews_timers_and_wall_time(monkeypatch: pytest.MonkeyPatch) -> None:
    now = use_virtual_time(monkeypatch, clock_module)
    clock, turns = FaultyClock(), []
    clock.start(lambda: turns.append((now(), clock.now(), clock.wall_ns())))
    clock.wake_at(5006)
    clock.set(ClockModel(set_at=1000, shown=5000, rate=2))
    await asyncio.sleep(10)
    assert turns == [(1003, 5006, 5006 * 10**9)]

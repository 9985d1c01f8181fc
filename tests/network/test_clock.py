"""The node's clock on each supported event loop."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable

import pytest

from raftsim.network.clock import LoopClock
from raftsim.network.event_loop import loop_factory
from tests.network.helpers import eventually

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

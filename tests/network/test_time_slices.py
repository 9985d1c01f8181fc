"""Long jobs on the event loop: other tasks keep running, and short jobs don't wait for long ones."""

from __future__ import annotations

import asyncio
from time import thread_time

import pytest

from raftsim.machine.base import Slices
from raftsim.network.time_slices import TimeSlices


def busy(ms: float, name: str = "", ended: list[str] | None = None) -> Slices[str]:
    """Uses this much CPU time, in steps of a tenth of a millisecond."""
    for _ in range(round(10 * ms)):
        until = thread_time() + 0.0001
        while thread_time() < until:
            pass
        yield
    if ended is not None:
        ended.append(name)
    return name


async def test_long_jobs_do_not_starve_other_tasks() -> None:
    turns = 0

    async def count() -> None:
        nonlocal turns
        while True:
            await asyncio.sleep(0)
            turns += 1

    counting = asyncio.create_task(count())
    slices = TimeSlices()
    assert await asyncio.gather(*(slices.run(busy(50, str(number))) for number in range(4))) == ["0", "1", "2", "3"]
    counting.cancel()
    assert turns >= 50  # 200 ms of work in slices of 2 ms, and twice as much in one iteration at most


async def test_short_jobs_finish_before_long_jobs() -> None:
    ended: list[str] = []
    slices = TimeSlices()
    works = [busy(40, "long", ended), busy(40, "long", ended), *(busy(0.3, "short", ended) for _ in range(20))]
    await asyncio.gather(*map(slices.run, works))
    assert ended == ["short"] * 20 + ["long"] * 2


async def test_canceled_and_failed_jobs_do_not_affect_other_jobs() -> None:
    def failing() -> Slices[str]:
        yield from busy(10)
        raise ValueError("no")

    slices = TimeSlices()
    cancelled, failed, other = (asyncio.create_task(slices.run(work)) for work in (busy(1e6), failing(), busy(20, "x")))
    await asyncio.sleep(0.01)
    cancelled.cancel()
    with pytest.raises(ValueError, match="no"):
        await failed
    assert await other == "x"
    with pytest.raises(asyncio.CancelledError):
        await cancelled

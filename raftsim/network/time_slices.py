"""Runs long jobs on the event loop in time slices, so that they don't delay heartbeats and other requests.

Invariant: in one iteration of the loop, all jobs together take about two slices. One slice is for new jobs, which
haven't used a whole slice yet. Most new jobs are short and finish within that slice. The other slice is for one long
job at a time. Each long job runs for several iterations, so that the next job can reuse its results, and then moves to
the end of the queue.

Slices are measured in CPU time. Otherwise, on a busy machine, other programs would make short jobs look long.
"""

import asyncio
import time  # Import the module rather than its functions, because `thread_time` doesn't exist in a browser.
from contextlib import closing
from typing import Final, Protocol

from raftsim.machine.base import Slices

SLICE_S: Final = 0.002
TURN_S: Final = 0.1
_MAX_COMPETING_JOBS: Final = 32  # Each new slice wakes all of them, so any further new jobs wait in a queue.


class CpuClock(Protocol):
    """The functions of the `time` module that measure how long code runs."""

    def thread_time(self) -> float: ...
    def perf_counter(self) -> float: ...


class TimeSlices:
    """A time-slice scheduler. Any number of tasks on the same event loop can call `run` concurrently."""

    def __init__(self, clock: CpuClock | None = None) -> None:
        self._clock: CpuClock = clock or time
        self._left_s = SLICE_S  # time left in this iteration's slice for new jobs
        self._renewal = asyncio.Event()
        self._admission = asyncio.Semaphore(_MAX_COMPETING_JOBS)
        self._turn = asyncio.Lock()

    async def run[T](self, work: Slices[T]) -> T:
        """Run `work` and return its result. Each step of the generator should take far less than a slice."""
        with closing(work):
            result = None
            used_s = 0.0
            async with self._admission:
                while result is None and used_s < SLICE_S:
                    while self._left_s <= 0:
                        await self._renewal.wait()
                    before_s = self._left_s
                    result = self._begin(work)
                    used_s += before_s - self._left_s
            while result is None:
                async with self._turn:
                    until = self._clock.thread_time() + TURN_S
                    while result is None and self._clock.thread_time() < until:
                        await asyncio.sleep(0)
                        result = _advance(work, self._clock, SLICE_S)
        return result[0]

    def _begin[T](self, work: Slices[T]) -> tuple[T] | None:
        if self._left_s == SLICE_S:
            asyncio.get_running_loop().call_soon(self._renew)
        start = self._clock.thread_time()
        try:
            return _advance(work, self._clock, self._left_s)
        finally:
            self._left_s -= self._clock.thread_time() - start

    def _renew(self) -> None:
        self._left_s = SLICE_S
        self._renewal.set()
        self._renewal.clear()


def _advance[T](work: Slices[T], clock: CpuClock, for_s: float) -> tuple[T] | None:
    """Run `work` for `for_s` seconds of CPU time. Return its result in a tuple, or None if it hasn't finished."""
    end_s = clock.thread_time() + for_s
    next_check_s = clock.perf_counter() + for_s  # poll the wall clock, because reading CPU time is much slower
    try:
        while True:
            next(work)
            if clock.perf_counter() >= next_check_s:
                left_s = end_s - clock.thread_time()
                if left_s <= 0:
                    return None
                next_check_s = clock.perf_counter() + left_s
    except StopIteration as stop:
        return (stop.value,)

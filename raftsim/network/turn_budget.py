"""Spreads many short calls over several iterations of the event loop, so that together they don't delay heartbeats."""

import asyncio
import time
from collections import OrderedDict
from collections.abc import Callable
from typing import Any, Final

from raftsim.network.time_slices import CpuClock

Step = Callable[[], None]

BUDGET_S: Final = 0.01  # time in request handlers per turn; the remaining work continues in the next


class TurnBudget:
    """Runs steps in order. Each iteration of the loop gets BUDGET_S, plus the step that exceeds it.

    Each step works toward a future, which can have one queued step at a time. The future receives the step's exception,
    and the step is skipped if the future is canceled. Steps never run inside each other.

    Unlike `TimeSlices`, it reads only the wall clock, so it's cheap enough for every request.
    """

    def __init__(self, clock: CpuClock | None = None) -> None:
        self._now = (clock or time).perf_counter
        self._left_s = BUDGET_S
        self._queue: OrderedDict[asyncio.Future[Any], Step] = OrderedDict()
        self._is_active = False  # whether the queue is running or scheduled to run

    def call(self, future: asyncio.Future[Any], step: Step) -> None:
        """Run `step` immediately, unless other steps are waiting or the budget is spent."""
        self._queue[future] = step
        if not self._is_active:
            self._is_active = True
            self._run(future.get_loop())

    def call_soon(self, future: asyncio.Future[Any], step: Step) -> None:
        """Run `step` after the caller has returned, together with the other steps that are queued by then."""
        self._queue[future] = step
        if not self._is_active:
            self._schedule(future.get_loop())

    def discard(self, future: asyncio.Future[Any]) -> None:
        """Release a canceled future's step now, so that abandoned steps can't pile up behind slow ones."""
        self._queue.pop(future, None)

    def _schedule(self, loop: asyncio.AbstractEventLoop) -> None:
        self._is_active = True
        loop.call_soon(self._renew, loop)

    def _renew(self, loop: asyncio.AbstractEventLoop) -> None:
        self._left_s = BUDGET_S
        self._run(loop)

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        deadline = self._now() + self._left_s
        try:
            while self._queue and self._left_s > 0:
                future, step = self._queue.popitem(last=False)
                if not future.done():
                    try:
                        step()
                    except Exception as error:  # noqa: BLE001 - the task that awaits the future handles it
                        _fail(future, error)
                    self._left_s = deadline - self._now()
        finally:
            self._is_active = False
            if self._queue or self._left_s <= 0:
                self._schedule(loop)


def _fail(future: asyncio.Future[Any], error: Exception) -> None:
    if isinstance(error, StopIteration):  # which a future can't hold
        cause, error = error, RuntimeError("a step raised StopIteration")
        error.__cause__ = cause
    if not future.done():
        future.set_exception(error)

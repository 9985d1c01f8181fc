"""The node's clock on the event loop, and a variant that can be set wrong to inject clock faults."""

from __future__ import annotations

import asyncio
import math
import time  # not its functions by name: browsers import this module, and lack `thread_time`
from collections.abc import Callable

from raftsim.server.faults.clock_model import TRUE, ClockModel


class LoopClock:
    """Implements `server.ports.Clock`. Create it in a running loop; it does nothing before `start`.

    The time comes from `time.monotonic`, because event loops may cache theirs for a whole iteration.
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._turn: Callable[[], None] | None = None
        self._deadline = math.inf
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due = math.inf
        self._soon: asyncio.Handle | None = None

    def start(self, turn: Callable[[], None]) -> None:
        """From now on call `turn` whenever it is due."""
        self._turn = turn

    def stop(self) -> None:
        """Stop calling `turn`."""
        self._turn = None
        self._cancel_timer()

    def now(self) -> float:
        return time.monotonic()

    def wall_ns(self) -> int:
        return time.time_ns()

    def wake_at(self, deadline: float) -> None:
        self._deadline = deadline
        # Almost every turn moves the deadline. A timer that fires too early is set again; that costs less than a new
        # timer for every turn.
        if deadline < self._timer_due:
            self._cancel_timer()
            self._set_timer()

    def schedule_turn(self) -> None:
        if self._soon is None:
            self._soon = self._loop.call_soon(self._take_turn)

    def _take_turn(self) -> None:
        self._soon = None
        if self._turn is not None:
            self._turn()

    def _ring(self) -> None:
        self._timer = None
        self._timer_due = math.inf
        if self._deadline <= self.now():
            self._take_turn()
        else:
            self._set_timer()

    def _set_timer(self) -> None:
        if self._turn is not None and self._deadline < math.inf:
            self._timer_due = self._deadline
            self._timer = self._loop.call_later(max(0.0, self._seconds_to(self._deadline)), self._ring)

    def _seconds_to(self, deadline: float) -> float:
        """Real seconds until this clock shows `deadline`."""
        return deadline - self.now()

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        self._timer_due = math.inf


class FaultyClock(LoopClock):
    """A clock that can be set wrong and run at a wrong rate."""

    def __init__(self) -> None:
        super().__init__()
        self._dial = TRUE

    def set(self, dial: ClockModel) -> None:
        """From now on show the time of `dial`, which converts from `time.monotonic`."""
        self._dial = dial
        self._cancel_timer()
        self._set_timer()

    def now(self) -> float:
        return self._dial.shows(time.monotonic())

    def wall_ns(self) -> int:
        true = time.monotonic()
        return time.time_ns() + round((self._dial.shows(true) - true) * 1e9)

    def _seconds_to(self, deadline: float) -> float:
        return self._dial.true_time(deadline) - time.monotonic()

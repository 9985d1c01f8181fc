"""The node's clock, driven by the event loop, and a variant that can be skewed to inject clock faults."""

import asyncio
import math
import time  # Import the module rather than its functions, because `thread_time` doesn't exist in a browser.
from collections.abc import Callable

from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel


class LoopClock:
    """Implements `server.ports.Clock`. Create it inside a running event loop. It does nothing until `start` is called.

    The time comes from `time.monotonic`, because an event loop may cache its own time for a whole iteration.
    """

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._turn: Callable[[], None] | None = None
        self._deadline = math.inf
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due = math.inf
        self._soon: asyncio.Handle | None = None

    def start(self, turn: Callable[[], None]) -> None:
        """Start calling `turn` whenever a turn is due."""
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
        # Almost every turn moves the deadline. Letting the timer fire early and rearming it is cheaper than creating a
        # new timer on every turn.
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

    def _on_timer(self) -> None:
        self._timer = None
        self._timer_due = math.inf
        if self._deadline <= self.now():
            self._take_turn()
        else:
            self._set_timer()

    def _set_timer(self) -> None:
        if self._turn is not None and self._deadline < math.inf:
            self._timer_due = self._deadline
            self._timer = self._loop.call_later(max(0.0, self._seconds_to(self._deadline)), self._on_timer)

    def _seconds_to(self, deadline: float) -> float:
        """Return the number of real seconds until this clock reaches `deadline`."""
        return deadline - self.now()

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = None
        self._timer_due = math.inf


class FaultyClock(LoopClock):
    """A clock that can jump and run at the wrong rate."""

    def __init__(self) -> None:
        super().__init__()
        self._model = TRUE_CLOCK

    def set(self, model: ClockModel) -> None:
        """Switch to `model`, which maps `time.monotonic` to the time that this clock reports."""
        self._model = model
        self._cancel_timer()
        self._set_timer()

    def now(self) -> float:
        return self._model.reading_at(time.monotonic())

    def wall_ns(self) -> int:
        true_time = time.monotonic()
        return time.time_ns() + round((self._model.reading_at(true_time) - true_time) * 1e9)

    def _seconds_to(self, deadline: float) -> float:
        return self._model.true_time(deadline) - time.monotonic()

"""The speed of virtual time, which users can change, pause, and single-step."""

from collections.abc import Callable
from threading import Lock
from typing import Final

MAX_SPEED: Final = 1000.0
MAX_STEP_S: Final = 60.0
_MAX_LAG_S: Final = 0.05  # maximum lag to catch up on; a larger jump would be too fast to follow


class Pace:
    """Ties virtual time to a real clock.

    `speed` is the number of virtual seconds per second of `clock`. At speed 0, time is paused and advances only with
    `step`. Any thread may call `set` and `step`.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self.speed = 1.0
        self._clock = clock
        self._checked_at = clock()
        self._owed_s = 0.0  # virtual time that is ready to elapse at the current speed
        self._steps_s = 0.0
        self._until_event = False
        self._lock = Lock()  # guards the single-step state

    def set(self, speed: float) -> None:
        """Set the speed. Raises ValueError if it's out of range."""
        if not 0 <= speed <= MAX_SPEED:
            raise ValueError(f"the speed must be between 0 and {MAX_SPEED:g}")
        self.speed = speed

    def step(self, seconds: float | None = None) -> None:
        """Advance by an extra `seconds`, or to the next event if `seconds` is None. Raises ValueError."""
        if seconds is not None and not 0 < seconds <= MAX_STEP_S:
            raise ValueError(f"the time step must be greater than 0 and at most {MAX_STEP_S:g} s")
        with self._lock:
            self._steps_s += seconds or MAX_STEP_S
            self._until_event = seconds is None

    def on_event(self) -> None:
        """Record that an event occurred."""
        if self._until_event:
            self._until_event = False
            self._steps_s = 0.0

    @property
    def is_paused(self) -> bool:
        """Whether time is paused."""
        return not (self.speed or self._steps_s)

    def allows(self) -> float:
        """Return how many virtual seconds may pass right now."""
        now = self._clock()
        self._owed_s = min(self._owed_s + (now - self._checked_at) * self.speed, _MAX_LAG_S * self.speed)
        self._checked_at = now
        return self._owed_s + self._steps_s

    def until(self, now: float) -> float | None:
        """Return the time that the simulation may advance to from `now`, or None if it must not advance."""
        allowed = self.allows()
        return now + allowed if allowed else None

    def passed(self, seconds: float) -> None:
        """Record the amount of virtual time that has elapsed."""
        self._owed_s -= seconds
        if self._owed_s < 0:
            with self._lock:
                self._steps_s = max(0.0, self._steps_s + self._owed_s)
            self._owed_s = 0.0

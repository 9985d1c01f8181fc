"""Makes timestamps from the monotonic clock comparable across runs, and with real time.

Every run's clock starts at zero, so that a seed always produces the same readings. A timestamp that a rate limiter or a
lease took earlier would then appear to be in the future. So each reading remembers its run, and converts a timestamp
from another run or from real time when the two are compared or subtracted.
"""

from __future__ import annotations

import math
import operator
import time
from collections.abc import Callable
from typing import Any, ClassVar, Final, Self

from raftsim.testing.virtual.isolation import note_leak

_BETWEEN_RUNS_S: Final = 3600.0  # long enough that a run finds an earlier run's leases and cache entries expired
_LONGEST_DEADLINE_S: Final = 30 * 86_400.0
_MARGIN_S: Final = 60.0
_IMPORTED_S: Final = time.monotonic()
_REAL_DEADLINE: Final = (
    "the program used a deadline that was set in real time, before the run. The time that remained varies, so this "
    "seed may not reproduce the run. Set the deadline inside the test."
)


class Timeline:
    """One run's monotonic clock. The run starts at `real_start_s`, and takes at most `limit_s` virtual seconds."""

    _next_start_s: ClassVar[float] = 0.0  # All of the process's runs lie on one axis, in order.

    def __init__(self, limit_s: float, real_start_s: float) -> None:
        self.is_running = True
        self._limit_s = limit_s
        self._start_s = Timeline._next_start_s
        self._real_start_s = real_start_s
        self._real_offset_s = -real_start_s  # what to add to a real timestamp
        self._latest_real_s = real_start_s + _LONGEST_DEADLINE_S
        self._earliest_real_s = min(_IMPORTED_S, real_start_s) / 2  # The process started some time before the import.

    def finish(self, duration_s: float) -> None:
        """End the run. From now on, real time is treated as coming after it."""
        self.is_running = False
        self._real_offset_s += duration_s + _BETWEEN_RUNS_S
        Timeline._next_start_s = self._start_s + duration_s + _BETWEEN_RUNS_S

    def offset_s(self, other: Timeline) -> float:
        """Return what to add to a timestamp from `other`. Finished runs all start at zero, for comparison."""
        return other._start_s - self._start_s if self.is_running or other.is_running else 0.0

    def is_real(self, seconds: float) -> bool:
        """Return whether a plain number is a real timestamp, rather than a duration or a virtual time."""
        if not self._earliest_real_s <= seconds <= self._latest_real_s or seconds == round(seconds):
            return False
        is_recent = _IMPORTED_S - _MARGIN_S <= seconds <= self._real_start_s + _MARGIN_S
        if is_recent and seconds > self._limit_s:
            return True
        # The size alone is ambiguous, but only the real clock counts in whole nanoseconds.
        return seconds != round(seconds, 5) and abs(seconds - round(seconds, 9)) <= 2 * math.ulp(seconds)

    def from_real(self, seconds: float) -> float:
        """Convert a real timestamp. The past maps to the run's start, because real durations aren't repeatable."""
        remaining_s = seconds + self._real_offset_s
        if remaining_s > 0 and self.is_running:
            note_leak(_REAL_DEADLINE)
        return max(remaining_s, 0.0)


def _comparison(compare: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    def method(self: _Reading, other: Any) -> Any:
        return compare(self.plain(self), self.convert(other))

    return method


class _Reading:
    """A number that belongs to a timeline. Adding or subtracting a duration keeps it on that timeline."""

    plain: ClassVar[Any]  # float or int
    per_second: ClassVar[int]
    timeline: Timeline

    def __new__(cls, value: float) -> Any:
        """Return a plain number, for code such as `statistics.mean` that converts a result to its input's type."""
        return cls.plain(value)

    @classmethod
    def on(cls, timeline: Timeline, value: float) -> Self:
        reading: Self = cls.plain.__new__(cls, value)
        reading.timeline = timeline
        return reading

    def convert(self, other: Any) -> Any:
        """Return `other` as a plain number on this reading's timeline if it's a timestamp, and unchanged otherwise."""
        if type(other) is type(self):
            return self.plain(other) + self.plain(self.timeline.offset_s(other.timeline) * self.per_second)
        if type(other) is self.plain and self.timeline.is_real(other / self.per_second):
            return self.plain(self.timeline.from_real(other / self.per_second) * self.per_second)
        return other

    def _moved_to(self, value: Any) -> Any:
        return self.on(self.timeline, value) if type(value) is self.plain else value

    def __add__(self, other: Any) -> Any:
        return self._moved_to(self.plain(self) + other)

    def __radd__(self, other: Any) -> Any:
        return self._moved_to(other + self.plain(self))

    def __sub__(self, other: Any) -> Any:
        converted = self.convert(other)
        difference = self.plain(self) - converted
        is_duration = converted is other and not isinstance(other, _Reading)
        return self._moved_to(difference) if is_duration else difference

    def __rsub__(self, other: Any) -> Any:
        return self.convert(other) - self.plain(self)

    __lt__ = _comparison(operator.lt)
    __le__ = _comparison(operator.le)
    __gt__ = _comparison(operator.gt)
    __ge__ = _comparison(operator.ge)

    def __deepcopy__(self, _: object) -> Self:
        return self

    def __reduce_ex__(self, _: object) -> tuple[type[Any], tuple[Any]]:
        return self.plain, (self.plain(self),)


class Seconds(_Reading, float):
    """A reading of `time.monotonic`, `time.perf_counter`, or `loop.time`."""

    plain = float
    per_second = 1


class Nanoseconds(_Reading, int):
    """A reading of `time.monotonic_ns` or `time.perf_counter_ns`."""

    plain = int
    per_second = 10**9

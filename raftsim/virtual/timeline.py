"""Makes timestamps from the monotonic clock comparable across runs, and with real time.

Every run's clock starts at zero, so that a seed always produces the same readings. A timestamp that a rate limiter or a
lease took earlier would then appear to be in the future. Once the program is seen to hold such a timestamp, each
reading remembers its run, and converts the timestamp when the two are compared or subtracted. Until then, readings are
plain numbers, because some serializers reject subclasses of `float`.

A plain number doesn't say where it came from, but its last digits do. Programs add whole milliseconds to a reading to
get a deadline, so the digits below a millisecond identify that reading. A deadline therefore can't be converted if it
was rounded or scaled (as in pyrate-limiter), or if it has random jitter or a fraction of a millisecond.
"""

import math
import operator
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any, ClassVar, Final, Self, cast

from raftsim.virtual.clock_callers import (
    ClockCallers,
    Variable,
    forget_oldest,
    is_program_reading,
    nearby_values,
)
from raftsim.virtual.isolation import note_leak
from raftsim.virtual.scaled_timestamps import ScaledTimestamps

_BETWEEN_RUNS_S: Final = 3600.0  # long enough that a run finds an earlier run's leases and cache entries expired
_LONGEST_DEADLINE_S: Final = 30 * 86_400.0
_MARGIN_S: Final = 60.0
_NS_PER_MS: Final = 10**6
_IMPORTED_S: Final = time.monotonic()
_REAL_DEADLINE: Final = (
    "the program used a deadline that was set in real time, before the run. The time that remained varies, so this "
    "seed may not reproduce the run. Set the deadline inside the test."
)

# The plain readings that outlived their runs, by identity, because a later run can read the same time.
_left_behind: dict[int, tuple[float, _Reading]] = {}


class Timeline:
    """One run's monotonic clock. The run starts at `real_start_s`, and takes at most `limit_s` virtual seconds."""

    _next_start_s: ClassVar[float] = 0.0  # All of the process's runs lie on one axis, in order.

    def __init__(self, limit_s: float, real_start_s: float) -> None:
        self.is_running = True
        self.converts = False  # whether the program holds a timestamp from before the run
        self._callers = {kind: ClockCallers() for kind in (Seconds, Nanoseconds)}
        self._first_readings: dict[type[_Reading], float] = {}
        self._reading_digits: set[int] = set()  # the last digits of the program's readings
        self._inspected: set[int] = set()  # the IDs of the callers' objects
        self._older_numbers: dict[int, object] = {}  # what those objects held before their code first read the clock
        self._scaled_timestamps = ScaledTimestamps()
        self._limit_s = limit_s
        self._start_s = Timeline._next_start_s
        self._real_start_s = real_start_s
        self._real_offset_s = -real_start_s  # what to add to a real timestamp
        self._latest_real_s = real_start_s + _LONGEST_DEADLINE_S
        self._earliest_real_s = min(_IMPORTED_S, real_start_s) / 2  # The process started some time before the import.

    def reading[Number: (float, int)](self, kind: type[_Reading], now: Number) -> Number:
        """Return the current time, which is in the unit of `kind`, as the program should see it."""
        if self.is_running and is_program_reading():
            self._reading_digits.add(_last_digits(now / kind.per_second))
            self._scaled_timestamps.note_reading(now / kind.per_second)
            if not self.converts:
                for variable in self._callers[kind].new_variables():
                    self._inspect(variable, kind, now)
        return cast("Number", kind.on(self, now)) if self.converts else now

    def _inspect(self, variable: Variable, kind: type[_Reading], now: float) -> None:
        self._first_readings.setdefault(kind, now)
        numbers = _numbers(nearby_values(variable.value))
        candidates = (number for number in numbers if type(number) in (kind, kind.plain))
        self.converts |= any(self._is_from_before(kind, number, now) for number in candidates)
        self._scaled_timestamps.check(variable, numbers)
        if id(variable.value) not in self._inspected:
            self._inspected.add(id(variable.value))
            self._older_numbers.update((id(number), number) for number in numbers)

    def _is_from_before(self, kind: type[_Reading], number: Any, now: float) -> bool:
        if type(number) is kind or id(number) in _left_behind:
            return True
        return number > now and self.is_real(number / kind.per_second)

    def _is_based_on_reading(self, seconds: float) -> bool:
        """Return whether a number is one of this run's readings plus whole milliseconds, allowing for rounding."""
        digits = _last_digits(seconds)
        return any((digits + error) % _NS_PER_MS in self._reading_digits for error in (-1, 0, 1))

    def _remember_left_behind(self, kind: type[_Reading], duration_s: float) -> None:
        """Remember the timestamps and deadlines that the clock's callers have gained."""
        latest = (duration_s + _LONGEST_DEADLINE_S) * kind.per_second
        survivors = _numbers(self._callers[kind].surviving_values())
        new_numbers = [number for number in survivors if id(number) not in self._older_numbers]
        self._scaled_timestamps.remember(new_numbers)
        for number in new_numbers:
            if type(number) is not kind.plain:
                continue
            seconds = number / kind.per_second
            is_in_range = self._first_readings[kind] <= number <= latest
            if is_in_range and self._is_based_on_reading(seconds) and not _is_setting(seconds):
                _left_behind.setdefault(id(number), (number, kind.on(self, number)))
        forget_oldest(_left_behind)

    def finish(self, duration_s: float) -> None:
        """End the run. From now on, real time is treated as coming after it."""
        for kind in self._first_readings:
            self._remember_left_behind(kind, duration_s)
        self._callers.clear()
        self._older_numbers.clear()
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
        if self._is_based_on_reading(seconds):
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


def _numbers(values: Iterable[Any]) -> list[float]:
    return [value for value in values if type(value) in (int, float, Seconds, Nanoseconds) and _fits_float(value)]


def _fits_float(number: float) -> bool:
    return abs(number) <= sys.float_info.max


def _last_digits(seconds: float) -> int:
    return round(seconds * 1e9) % _NS_PER_MS


def _is_setting(seconds: float) -> bool:
    """Return whether a number is round enough to be a duration that someone typed."""
    return seconds == round(seconds, 1) or (4 * seconds).is_integer()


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
        if id(other) in _left_behind:
            _, other = _left_behind[id(other)]
        if type(other) is type(self):
            return self.plain(other) + self.plain(self.timeline.offset_s(other.timeline) * self.per_second)
        if type(other) is self.plain and _fits_float(other) and self.timeline.is_real(other / self.per_second):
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

"""Reports monotonic timestamps that an earlier run stored in another unit, such as whole milliseconds.

`timeline.py` can't convert them, because an expression such as `int(time.monotonic() * 1000)` returns a plain number.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, TypeGuard

from raftsim.testing.virtual.clock_callers import ClockCallers, forget_oldest, is_program_reading, nearby_values
from raftsim.testing.virtual.isolation import note_leak

_UNITS_PER_MS: Final = (1, 1000)  # milliseconds and microseconds
_LARGEST_SHARED_INT: Final = 256  # Python reuses the objects for smaller integers, so their identity means nothing.

# The timestamps that outlived earlier runs. They're matched by identity, because a later run can read the same time.
_left_behind: dict[int, float] = {}


class ScaledTimestamps:
    """The checks for one run."""

    def __init__(self) -> None:
        self._callers = ClockCallers()
        self._readings_ms: set[int] = set()
        self._inspected: set[int] = set()  # the IDs of the callers' objects
        self._older_numbers: dict[int, float] = {}  # what those objects held before their code first read the clock

    def check_caller(self, now_s: float) -> None:
        """Record a reading, and check the code that's taking it."""
        if not is_program_reading():
            return
        self._readings_ms.add(int(now_s * 1000))
        for function, name, holder in self._callers.new_variables():
            numbers = _numbers(nearby_values(holder))
            if id(holder) not in self._inspected:
                self._inspected.add(id(holder))
                self._older_numbers.update(numbers)
            if not _left_behind.keys().isdisjoint(numbers):
                note_leak(
                    f"{function} reads a monotonic clock, and its variable {name} seems to hold a timestamp in "
                    "milliseconds or microseconds from an earlier run. Every run's clock starts at zero, so that "
                    "timestamp can appear to be in the future. Create or reset it inside the test."
                )

    def finish(self) -> None:
        """Remember the timestamps that the run leaves behind."""
        for identity, number in _numbers(self._callers.surviving_values()).items():
            is_reading = any(number // unit in self._readings_ms for unit in _UNITS_PER_MS)
            if is_reading and identity not in self._older_numbers:
                _left_behind[identity] = number
        forget_oldest(_left_behind)


def _numbers(values: Iterable[object]) -> dict[int, float]:
    return {id(value): value for value in values if _is_distinct_number(value)}


def _is_distinct_number(value: object) -> TypeGuard[float]:
    return (type(value) is int or type(value) is float) and _LARGEST_SHARED_INT < value < 2**63

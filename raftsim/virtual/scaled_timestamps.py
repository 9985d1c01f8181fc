"""Reports monotonic timestamps that an earlier run stored in another unit, such as whole milliseconds.

`timeline.py` can't convert them, because an expression such as `int(time.monotonic() * 1000)` returns a plain number.
"""

from collections.abc import Iterable
from typing import Final

from raftsim.virtual.call_stacks import callers
from raftsim.virtual.clock_callers import Variable, forget_oldest
from raftsim.virtual.isolation import note_leak

_UNITS_PER_MS: Final = (1, 1000)  # milliseconds and microseconds
_LARGEST_SHARED_INT: Final = 256  # Python reuses the objects for smaller integers, so their identity means nothing.
_ROUND: Final = 50  # A multiple of this is more likely to be a setting than a timestamp.

# The timestamps that outlived earlier runs. They're matched by identity, because a later run can read the same time.
_left_behind: dict[int, float] = {}


class ScaledTimestamps:
    """The checks for one run."""

    def __init__(self) -> None:
        # Only each function's first and last readings are kept. Otherwise, any number in the run's range would match.
        self._first_readings_ms: dict[int, int] = {}
        self._last_readings_ms: dict[int, int] = {}

    def note_reading(self, now_s: float) -> None:
        function_id, now_ms = id(next(callers()).f_code), int(now_s * 1000)
        self._first_readings_ms.setdefault(function_id, now_ms)
        self._last_readings_ms[function_id] = now_ms

    def check(self, variable: Variable, numbers: Iterable[float]) -> None:
        """Report a variable of the code that's reading the clock if one of its numbers is an old timestamp."""
        if any(id(number) in _left_behind for number in numbers):
            note_leak(
                f"{variable.function} reads a monotonic clock, and its variable {variable.name} seems to hold a "
                "timestamp in milliseconds or microseconds from an earlier run. Every run's clock starts at zero, so "
                "that timestamp can appear to be in the future. Create or reset it inside the test."
            )

    def remember(self, new_numbers: Iterable[float]) -> None:
        """Remember the timestamps among the numbers that the run leaves behind."""
        readings_ms = {*self._first_readings_ms.values(), *self._last_readings_ms.values()}
        for number in new_numbers:
            is_distinctive = number > _LARGEST_SHARED_INT and number % _ROUND != 0
            if is_distinctive and any(number // unit in readings_ms for unit in _UNITS_PER_MS):
                _left_behind[id(number)] = number
        forget_oldest(_left_behind)

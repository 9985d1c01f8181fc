"""Reports wall-clock timestamps that the program took in real time or during an earlier run.

Programs write the wall-clock time to the cluster, so it must be a plain number that's the same in every run. That puts
older timestamps in the future.
"""

import datetime as dt
from contextlib import suppress
from typing import Final

from raftsim.virtual.clock_callers import ClockCallers, forget_oldest, nearby_values
from raftsim.virtual.isolation import note_leak

_DAY_S: Final = 86_400.0
_HORIZON_S: Final = 30 * _DAY_S  # A number that's further ahead of a clock isn't treated as a timestamp.
_UNITS_PER_SECOND: Final = (1, 10**3, 10**6, 10**9)

# The timestamps that outlived earlier runs. They're matched by identity, because a later run can read the same time.
_left_behind: dict[int, object] = {}


class StaleTimestamps:
    """The checks for one run, which starts at `virtual_start_s` on its own clock and at `real_start_s` in real time."""

    def __init__(self, virtual_start_s: float, real_start_s: float) -> None:
        self._virtual_start_s = virtual_start_s
        self._real_start_s = real_start_s
        self._callers = ClockCallers()

    def check_caller(self) -> None:
        """Check the code that's reading the wall clock, unless this run has already checked it."""
        for function, name, value in self._callers.new_variables():
            if origin := next(filter(None, map(self._stale_origin, nearby_values(value))), None):
                note_leak(
                    f"{function} reads the wall clock, and its variable {name} holds a timestamp from {origin}. "
                    "Every run starts on the same date, so that timestamp can appear to be in the future. "
                    "Create or reset it inside the test, or use time.monotonic."
                )

    def _stale_origin(self, value: object) -> str | None:
        if id(value) in _left_behind:
            return "an earlier run"
        return "real time" if _is_timestamp_after(value, self._real_start_s - _DAY_S) else None

    def finish(self) -> None:
        """Remember the timestamps that the run leaves behind."""
        for value in self._callers.surviving_values():
            if _is_timestamp_after(value, self._virtual_start_s):
                _left_behind[id(value)] = value
        forget_oldest(_left_behind)


def _is_timestamp_after(value: object, start_s: float) -> bool:
    """Return whether a value is a time soon after `start_s`."""
    if type(value) is dt.datetime:
        with suppress(ValueError, OverflowError, OSError):  # such as for `datetime.min`
            value = value.timestamp()
    if type(value) is not float and type(value) is not int:
        return False
    return any(start_s * unit < value <= (start_s + _HORIZON_S) * unit for unit in _UNITS_PER_SECOND)

"""Aggregate metrics in ten-second intervals, as Nomad does, and keep running totals since startup."""

from collections.abc import Mapping
from dataclasses import dataclass
from math import inf, sqrt
from typing import Any, Final

INTERVAL_S: Final = 10


@dataclass(slots=True)
class Aggregate:
    """The count, sum, minimum, maximum, and sum of squares of a series of values."""

    count: int = 0
    sum: float = 0.0
    squares: float = 0.0
    min: float = inf
    max: float = -inf

    def add(self, value: float) -> None:
        self.count += 1
        self.sum += value
        self.squares += value * value
        self.min = min(self.min, value)
        self.max = max(self.max, value)

    def view(self) -> dict[str, Any]:
        """Return the aggregate in Nomad's JSON format, with all zeros if it's empty.

        "Rate" is the sum divided by the interval length in seconds.
        """
        variance = 0.0
        if self.count > 1:
            variance = (self.count * self.squares - self.sum * self.sum) / (self.count * (self.count - 1))
        return {
            "Count": self.count,
            "Max": float(self.max) if self.count else 0.0,
            "Mean": self.sum / max(1, self.count),
            "Min": float(self.min) if self.count else 0.0,
            "Rate": self.sum / INTERVAL_S,
            "Stddev": sqrt(max(0.0, variance)),  # rounding can make the variance negative
            "Sum": self.sum,
        }


class Intervals:
    """The current interval, the previous interval, and the running totals. Times are Unix timestamps.

    Memory use is bounded because callers use a fixed set of names.
    """

    def __init__(self, now: float) -> None:
        self._slot = int(now // INTERVAL_S)
        self._first = self._slot
        self._current: dict[str, Aggregate] = {}
        self._finished: dict[str, Aggregate] = {}
        self._totals: dict[str, tuple[int, float]] = {}  # count and sum before the current interval

    def add(self, name: str, value: float, now: float) -> None:
        self._roll(now)
        aggregate = self._current.get(name)
        if aggregate is None:
            aggregate = self._current[name] = Aggregate()
        aggregate.add(value)

    def latest(self, now: float) -> tuple[int, Mapping[str, Aggregate]]:
        """Return the start time and values of the last complete interval.

        If no interval has completed yet, return the current one.
        """
        self._roll(now)
        if self._slot == self._first:
            return self._slot * INTERVAL_S, self._current
        return (self._slot - 1) * INTERVAL_S, self._finished

    def totals(self) -> dict[str, tuple[int, float]]:
        """Return each metric's count and sum since startup."""
        totals = dict(self._totals)
        for name, values in self._current.items():
            count, total = totals.get(name, (0, 0.0))
            totals[name] = (count + values.count, total + values.sum)
        return totals

    def _roll(self, now: float) -> None:
        slot = int(now // INTERVAL_S)
        if slot == self._slot:
            return
        self._totals = self.totals()
        self._finished = self._current if slot == self._slot + 1 else {}
        self._current = {}
        self._slot = slot

"""The distribution of one figure across the seeds of a sweep.

Values are counted by their first three significant digits, so memory doesn't grow with the number of seeds, and the
order of the seeds doesn't matter. The worst value is exact.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import accumulate, count, pairwise
from math import floor, inf, log10
from typing import Any, Final

from raftsim.bughunt.sweep.seed_result import Figure
from raftsim.report.sweep_result import P99_SEEDS, Bin, FigureDistribution

_BINS: Final = 12  # the most bins of equal width
_LINEAR_RATIO: Final = 20  # a distribution that spans a greater ratio gets bins of growing width


@dataclass(slots=True)
class Distribution:
    counts: Counter[float] = field(default_factory=Counter)  # rounded value -> number of seeds
    worst_s: float = 0.0
    worst_seed: int | None = None
    not_passed: int = 0
    ongoing: int = 0
    first_ongoing_seed: int | None = None
    least_ongoing_s: float | None = None

    def add(self, seed: int, figure: Figure, *, passed: bool) -> None:
        value_s = _rounded(figure.seconds)
        self.counts[value_s] += 1
        self.not_passed += not passed
        if self.worst_seed is None or (figure.seconds, -seed) > (self.worst_s, -self.worst_seed):
            self.worst_s, self.worst_seed = figure.seconds, seed
        if figure.ongoing:
            self.ongoing += 1
            if self.first_ongoing_seed is None or seed < self.first_ongoing_seed:
                self.first_ongoing_seed = seed
            if self.least_ongoing_s is None or value_s < self.least_ongoing_s:
                self.least_ongoing_s = value_s

    def summary(self, seeds: int, replay: Callable[[int], str]) -> FigureDistribution | None:
        """Return the statistics for a sweep that ran this many seeds, or None if no seed had the figure."""
        if self.worst_seed is None:
            return None
        measured = self.counts.total()
        median_s = self._percentile(50)
        p99_s = self._percentile(99) if measured >= P99_SEEDS else None
        # An ongoing value would have grown, which could raise any statistic that it doesn't already exceed.
        statistics = {"median_s": median_s, "p99_s": p99_s, "worst_s": _rounded(self.worst_s)}
        least_s = self.least_ongoing_s
        bounds = [key for key, value in statistics.items() if not (value is None or least_s is None or least_s > value)]
        return {
            "measured": measured,
            "unmeasured": seeds - measured,
            "not_passed": self.not_passed,
            "median_s": min(median_s, self.worst_s),
            "p99_s": None if p99_s is None else min(p99_s, self.worst_s),
            "worst_s": self.worst_s,
            "lower_bounds": bounds,
            "worst_seed": self.worst_seed,
            "replay": replay(self.worst_seed),
            "ongoing": self.ongoing,
            "ongoing_replay": None if self.first_ongoing_seed is None else replay(self.first_ongoing_seed),
            "histogram": self._histogram(),
        }

    def _percentile(self, percent: int) -> float:
        """Return the smallest value that this percentage of the seeds doesn't exceed."""
        values = sorted(self.counts)
        totals = accumulate(self.counts[value] for value in values)
        needed = percent * self.counts.total()
        return next(value for value, total in zip(values, totals, strict=True) if 100 * total >= needed)

    def _histogram(self) -> list[Bin]:
        """Count the seeds between round numbers. Zero has a separate bin, because it means that nothing happened."""
        bins: list[Bin] = [{"from_s": 0.0, "to_s": 0.0, "seeds": self.counts[0.0]}] if 0.0 in self.counts else []
        values = sorted(filter(None, self.counts))
        if not values:
            return bins
        edges = _edges(values[0], values[-1])
        seeds: Counter[int] = Counter()
        for value in values:
            seeds[bisect_right(edges, value) - 1] += self.counts[value]
        for index, (from_s, to_s) in enumerate(pairwise(edges)):
            if min(seeds) <= index <= max(seeds):
                bins.append({"from_s": from_s, "to_s": to_s, "seeds": seeds[index]})
        return bins

    def plain(self) -> dict[str, Any]:
        """Return JSON data that `from_plain` can read."""
        return {
            "counts": sorted(self.counts.items()),
            "worst": [self.worst_s, self.worst_seed],
            "not_passed": self.not_passed,
            "ongoing": [self.ongoing, self.first_ongoing_seed, self.least_ongoing_s],
        }

    @staticmethod
    def from_plain(plain: dict[str, Any]) -> Distribution:
        """Raises KeyError, TypeError, or ValueError if the data is invalid."""
        counts = Counter({float(value_s): int(seeds) for value_s, seeds in plain["counts"]})
        if not counts or not all(0 <= value_s < inf and seeds > 0 for value_s, seeds in counts.items()):
            raise ValueError("invalid counts")
        worst_s, worst_seed = plain["worst"]
        distribution = Distribution(counts, float(worst_s), int(worst_seed), int(plain["not_passed"]))
        ongoing, first_seed, least_s = plain["ongoing"]
        if ongoing:
            distribution.ongoing = int(ongoing)
            distribution.first_ongoing_seed = int(first_seed)
            distribution.least_ongoing_s = float(least_s)
        return distribution


def _rounded(seconds: float) -> float:
    return float(f"{seconds:.3g}")


def _edges(low: float, high: float) -> list[float]:
    """Return round numbers that start at or below `low`, and end above `high`."""
    if high > low * _LINEAR_RATIO:
        powers = range(floor(log10(low)), floor(log10(high)) + 2)
        return [float(f"{factor}e{power}") for power in powers for factor in (1, 2, 5)]
    # Bins are never narrower than the rounding of the values.
    steps = (float(f"{factor}e{power}") for power in count(floor(log10(high)) - 1) for factor in (1, 2, 5))
    step = next(step for step in steps if step * _BINS > high - low)
    return [_rounded(number * step) for number in range(max(0, floor(low / step) - 1), floor(high / step) + 3)]

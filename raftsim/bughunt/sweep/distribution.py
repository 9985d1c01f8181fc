"""The distribution of one figure across the seeds of a sweep.

Values are counted by their first three significant digits, so memory doesn't grow with the number of seeds, and the
order of the seeds doesn't matter. The worst value is exact.

A run is unfinished if it ended during the outage or the stall, or was cut short. Its true value is unknown, so it ranks
above every finished run. Otherwise, a design that fails early would look fast.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import accumulate, count, islice, pairwise
from math import ceil, floor, inf, log10
from typing import Any, Final

from raftsim.bughunt.sweep.seed_result import Figure
from raftsim.report.inference import percentile_ranks
from raftsim.report.sweep_result import P99_SEEDS, Bin, FigureDistribution, Interval

_BINS: Final = 12  # the most bins of equal width
_LINEAR_RATIO: Final = 20  # a distribution that spans a greater ratio gets bins of growing width


@dataclass(slots=True)
class Distribution:
    counts: Counter[float] = field(default_factory=Counter)  # rounded value -> number of seeds
    unfinished: Counter[float] = field(default_factory=Counter)  # the part of `counts` that could have grown
    unknown: int = 0  # runs that were cut short before they had a value
    worst_s: float = 0.0
    worst_seed: int | None = None
    not_passed: int = 0
    ongoing: int = 0
    first_ongoing_seed: int | None = None
    first_unfinished_seed: int | None = None

    def add(self, seed: int, figure: Figure | None, *, passed: bool, cut_short: bool = False) -> None:
        if figure is None:
            self.unknown += cut_short
        else:
            value_s = _rounded(figure.seconds)
            self.counts[value_s] += 1
            self.not_passed += not passed
            if self.worst_seed is None or (figure.seconds, -seed) > (self.worst_s, -self.worst_seed):
                self.worst_s, self.worst_seed = figure.seconds, seed
            if figure.ongoing:
                self.ongoing += 1
                self.first_ongoing_seed = _lowest(self.first_ongoing_seed, seed)
            if figure.ongoing or cut_short:
                self.unfinished[value_s] += 1
        if cut_short or (figure is not None and figure.ongoing):
            self.first_unfinished_seed = _lowest(self.first_unfinished_seed, seed)

    def costs(self) -> Counter[float]:
        """Return the number of seeds with each value, where an unfinished run's value is infinite."""
        return self.counts - self.unfinished + Counter({inf: self.unfinished.total() + self.unknown})

    def summary(self, seeds: int, replay: Callable[[int], str]) -> FigureDistribution | None:
        """Return the statistics for a sweep that ran this many seeds, or None if no seed had the figure."""
        if self.worst_seed is None:
            return None
        costs = self.costs()
        runs = costs.total()
        cost_at = _by_rank(costs)
        observed_at = _by_rank(self.counts + Counter({0.0: self.unknown}))

        def finished(rank: int) -> float | None:
            return None if rank > runs or cost_at(rank) == inf else min(cost_at(rank), self.worst_s)

        def at_least(rank: int) -> float:
            value_s = finished(rank)
            return min(observed_at(rank), self.worst_s) if value_s is None else value_s

        def interval(percent: int) -> Interval:
            low, high = percentile_ranks(runs, percent / 100)
            return {"from_s": min(observed_at(low), self.worst_s) if low else 0.0, "to_s": finished(high)}

        ranks = {percent: ceil(percent * runs / 100) for percent in range(1, 101)}
        has_p99 = runs >= P99_SEEDS
        statistics = {"median_s": 50, **({"p99_s": 99} if has_p99 else {}), "worst_s": 100}
        return {
            "measured": self.counts.total(),
            "unmeasured": seeds - self.counts.total(),
            "not_passed": self.not_passed,
            "median_s": at_least(ranks[50]),
            "median_interval": interval(50),
            "p99_s": at_least(ranks[99]) if has_p99 else None,
            "p99_interval": interval(99) if has_p99 else None,
            "worst_s": self.worst_s,
            "lower_bounds": [key for key, percent in statistics.items() if finished(ranks[percent]) is None],
            "worst_seed": self.worst_seed,
            "replay": replay(self.worst_seed),
            "ongoing": self.ongoing,
            "ongoing_replay": None if self.first_ongoing_seed is None else replay(self.first_ongoing_seed),
            "runs": runs,
            "unfinished": costs[inf],
            "unfinished_replay": None if self.first_unfinished_seed is None else replay(self.first_unfinished_seed),
            "histogram": self._histogram(),
            "percentiles_s": [finished(rank) for rank in ranks.values()],
        }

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
            "ongoing": [self.ongoing, self.first_ongoing_seed],
            "unfinished": [sorted(self.unfinished.items()), self.unknown, self.first_unfinished_seed],
        }

    @staticmethod
    def from_plain(plain: dict[str, Any]) -> Distribution:
        """Raises KeyError, TypeError, or ValueError if the data is invalid."""
        counts = _read_counts(plain["counts"])
        worst_s, worst_seed = plain["worst"]
        ongoing, first_ongoing_seed, *least_ongoing_s = plain["ongoing"]
        unfinished, unknown, first_unfinished_seed = plain.get("unfinished", [[], 0, first_ongoing_seed])
        if least_ongoing_s and ongoing:  # An earlier release only saved the lowest of these values.
            candidates = (value_s for value_s in sorted(counts.elements()) if value_s >= least_ongoing_s[0])
            unfinished = Counter(islice(candidates, ongoing)).items()
        if bool(counts) != (worst_seed is not None) or not _read_counts(unfinished) <= counts or unknown < 0:
            raise ValueError("inconsistent counts")
        return Distribution(
            counts,
            _read_counts(unfinished),
            int(unknown),
            float(worst_s),
            _read_seed(worst_seed),
            int(plain["not_passed"]),
            int(ongoing),
            _read_seed(first_ongoing_seed),
            _read_seed(first_unfinished_seed),
        )


def _read_counts(pairs: Iterable[Any]) -> Counter[float]:
    counts = Counter({float(value_s): int(seeds) for value_s, seeds in pairs})
    if not all(0 <= value_s < inf and seeds > 0 for value_s, seeds in counts.items()):
        raise ValueError("invalid counts")
    return counts


def _read_seed(seed: Any) -> int | None:
    return None if seed is None else int(seed)


def _lowest(seed: int | None, other: int) -> int:
    return other if seed is None else min(seed, other)


def _by_rank(counts: Counter[float]) -> Callable[[int], float]:
    """Return a function that finds the value with a rank, where the lowest value has rank 1."""
    values = sorted(counts)
    totals = list(accumulate(counts[value] for value in values))
    return lambda rank: values[bisect_left(totals, rank)]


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

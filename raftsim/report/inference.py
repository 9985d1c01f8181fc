"""Confidence intervals and significance tests. They only use ranks, so they assume nothing about a distribution."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import accumulate
from math import exp, lgamma, log, sqrt
from statistics import NormalDist
from typing import Final

ALPHA: Final = 0.05  # Intervals have 95% confidence.
_Z: Final = NormalDist().inv_cdf(1 - ALPHA / 2)
_EXACT_PAIRS: Final = 30  # With more pairs, the signed-rank sum is close to normal.


def percentile_ranks(runs: int, fraction: float) -> tuple[int, int]:
    """Return the ranks of the values that bound a percentile. They're 0 and `runs + 1` if no value is far enough."""
    mean, reach = runs * fraction, 10 * sqrt(runs * fraction * (1 - fraction)) + 10
    counts = range(
        max(0, int(mean - reach)), min(runs, int(mean + reach)) + 1
    )  # The others are too unlikely to matter.
    chances = [exp(_log_choose(runs, k) + k * log(fraction) + (runs - k) * log(1 - fraction)) for k in counts]
    below = sum(total <= ALPHA / 2 for total in accumulate(chances))
    above = sum(total <= ALPHA / 2 for total in accumulate(reversed(chances)))
    return counts.start + below, counts.stop - above


def share_interval(share: float, runs: int) -> tuple[float, float]:
    """Return the Wilson interval for a share of the runs."""
    weight = _Z**2 / runs
    middle = share + weight / 2
    spread = sqrt(weight * share * (1 - share) + weight**2 / 4)
    return max(0.0, (middle - spread) / (1 + weight)), min(1.0, (middle + spread) / (1 + weight))


def signed_rank_test(pairs: Iterable[tuple[float, float]]) -> tuple[float, bool]:
    """Run the two-sided Wilcoxon signed-rank test. Return the p-value, and whether the first values are the lower ones.

    Values can be infinite. Equal values say nothing about which side is lower, so those pairs are dropped.
    """
    differences = [second - first for first, second in pairs if first != second]
    sizes = Counter(map(abs, differences))
    rank_of = {}  # twice the mean rank of each size, which is an integer
    smaller = 0
    for size in sorted(sizes):
        rank_of[size] = 2 * smaller + sizes[size] + 1
        smaller += sizes[size]
    ranks = [rank_of[abs(difference)] for difference in differences]
    total = sum(rank if difference > 0 else -rank for rank, difference in zip(ranks, differences, strict=True))
    if len(ranks) > _EXACT_PAIRS:
        deviation = sqrt(sum(rank**2 for rank in ranks))
        return 2 * NormalDist().cdf(-max(0, abs(total) - min(ranks)) / deviation), total > 0
    return _exact_p_values(tuple(sorted(ranks)))[abs(total)], total > 0


@lru_cache(maxsize=64)  # A comparison tests every pair of designs, and without ties, they all have the same ranks.
def _exact_p_values(ranks: tuple[int, ...]) -> Mapping[int, float]:
    """Return the two-sided p-value of each possible size of the signed-rank sum."""
    totals = Counter({0: 1})  # the number of ways to get each total by choosing the signs
    for rank in ranks:
        previous, totals = totals, Counter()
        for subtotal, ways in previous.items():
            totals[subtotal + rank] += ways
            totals[subtotal - rank] += ways
    sizes = sorted((total for total in totals if total >= 0), reverse=True)
    tails = accumulate(totals[size] * (2 if size else 1) for size in sizes)  # Each total is as likely as its negative.
    return {size: ways / 2 ** len(ranks) for size, ways in zip(sizes, tails, strict=True)}


def median_test(first: Counter[float], second: Counter[float]) -> tuple[float, bool]:
    """Run Mood's median test, in its exact form, on the counts of two independent samples.

    Return the two-sided p-value, and whether the first sample is the lower one.
    """
    both = first + second
    if not (first.total() and second.total()):
        return 1.0, False
    values, runs, size = sorted(both), both.total(), first.total()
    low, cut = min(
        zip(accumulate(both[value] for value in values), values, strict=True), key=lambda each: abs(2 * each[0] - runs)
    )
    found = sum(count for value, count in first.items() if value <= cut)
    is_lower = found * runs > low * size
    tail = range(found, min(low, size) + 1) if is_lower else range(found, max(0, size + low - runs) - 1, -1)
    chance = 0.0
    for k in tail:
        term = exp(_log_choose(low, k) + _log_choose(runs - low, size - k) - _log_choose(runs, size))
        if chance + term == chance:  # The terms only shrink from here.
            break
        chance += term
    return min(1.0, 2 * chance), is_lower


def holm_adjusted(p_values: Sequence[float]) -> list[float]:
    """Adjust p-values by Holm's method, so that ALPHA limits the chance of even one false finding among them all."""
    adjusted = [1.0] * len(p_values)
    highest = 0.0
    for position, index in enumerate(sorted(range(len(p_values)), key=p_values.__getitem__)):
        highest = max(highest, (len(p_values) - position) * p_values[index])
        adjusted[index] = min(1.0, highest)
    return adjusted


def _log_choose(total: int, chosen: int) -> float:
    return lgamma(total + 1) - lgamma(chosen + 1) - lgamma(total - chosen + 1)

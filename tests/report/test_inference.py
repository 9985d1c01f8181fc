"""Confidence intervals and significance tests, compared with exact counts and with their promised error rates."""

import random
from collections import Counter
from itertools import combinations, product
from math import comb, inf

import pytest

from raftsim.report.inference import (
    ALPHA,
    holm_adjusted,
    median_test,
    percentile_ranks,
    share_interval,
    signed_rank_test,
)
from tests.call_count import counted_calls

TRIALS = 1000
SHAPES = {
    "uniform": lambda rng: rng.uniform(0.5, 1),
    "long tail": lambda rng: rng.lognormvariate(0, 2),
    "sometimes unfinished": lambda rng: inf if rng.random() < 0.2 else rng.random(),
    "failures": lambda rng: float(rng.random() < 0.3),
}


def test_ranks_match_the_binomial_tables():
    assert percentile_ranks(100, 0.5) == (40, 61)
    assert percentile_ranks(6, 0.5) == (1, 6)
    assert percentile_ranks(5, 0.5) == (0, 6)
    assert percentile_ranks(1_000_000, 0.5) == (499_020, 500_981)


def test_99th_percentile_needs_368_runs_for_an_upper_limit():
    assert [percentile_ranks(runs, 0.99)[1] <= runs for runs in (100, 367, 368)] == [False, False, True]


def test_wilson_interval():
    assert share_interval(0.5, 100) == pytest.approx((0.4038, 0.5962), abs=1e-4)
    assert share_interval(1, 100) == pytest.approx((0.963, 1), abs=1e-4)


def test_signed_rank_test_matches_every_choice_of_signs():
    differences = [1, 2, -3, 4, 5, 6, 7, -8, 9]
    totals = [sum(sign * size for size, sign in enumerate(signs, 1)) for signs in product((1, -1), repeat=9)]
    expected = sum(abs(total) >= sum(differences) for total in totals) / len(totals)
    assert signed_rank_test([(0, each) for each in differences]) == (expected, True)
    assert signed_rank_test([(each, 0) for each in differences]) == (expected, False)


def test_equal_and_unfinished_runs():
    assert signed_rank_test([(1, 1), (inf, inf)] * 50)[0] == 1
    assert signed_rank_test([(9, inf)] * 6) == (1 / 32, True)


def test_pairing_finds_a_difference_that_the_seeds_would_hide():
    assert signed_rank_test([(seed, seed + 0.01) for seed in range(40)])[0] < 0.001


def test_median_test_is_exact():
    low, high = Counter({1.0: 3, 2.0: 2}), Counter({3.0: 4, inf: 1})
    assert median_test(low, high) == (pytest.approx(2 / comb(10, 5)), True)
    assert median_test(high, low) == (pytest.approx(2 / comb(10, 5)), False)
    assert median_test(low, low)[0] == median_test(low, Counter())[0] == 1


def test_holm():
    assert holm_adjusted([0.04, 0.01, 0.03, 0.6]) == pytest.approx([0.09, 0.04, 0.09, 0.6])


@pytest.mark.parametrize("seeds", [8, 100])
@pytest.mark.parametrize("shape", SHAPES)
def test_identical_designs_are_rarely_told_apart(shape, seeds):
    rng = random.Random(1)
    found = Counter()
    for _ in range(TRIALS):
        pairs = list(combinations([[SHAPES[shape](rng) for _ in range(seeds)] for _ in range(3)], 2))
        paired = [signed_rank_test(zip(one, other, strict=True))[0] for one, other in pairs]
        unpaired = [median_test(Counter(one), Counter(other))[0] for one, other in pairs]
        found.update(paired=min(holm_adjusted(paired)) <= ALPHA, unpaired=min(holm_adjusted(unpaired)) <= ALPHA)
    assert max(found.values()) <= 64  # two standard deviations above 5%


def test_exact_distribution_is_not_counted_again_for_each_pair_of_designs():
    def calls(seeds):
        rng = random.Random(seeds)
        designs = [[rng.random() for _ in range(seeds)] for _ in range(20)]
        with counted_calls() as counted:
            for first, second in combinations(designs, 2):
                signed_rank_test(zip(first, second, strict=True))
        return counted.total

    assert calls(30) < 10 * calls(31)  # The test is only exact for up to 30 pairs.

"""The statistics of a figure across seeds, compared with sorting every value."""

import json
import random
from math import ceil

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.bughunt.sweep.distribution import Distribution
from raftsim.bughunt.sweep.seed_result import Figure

ROUNDING = 0.005
SECONDS = st.integers(0, 10**10).map(lambda microseconds: microseconds / 1e6) | st.sampled_from([0, 0.01, 0.05, 1])


def distribution(figures):
    """`figures` has pairs of a seed and its figure."""
    result = Distribution()
    for seed, figure in figures:
        result.add(seed, figure, passed=True)
    return result


def summary(figures):
    return distribution(enumerate(figures)).summary(len(figures), str)


@given(st.lists(SECONDS, min_size=1, max_size=30), st.integers(1, 9))
def test_statistics_match_the_sorted_values(values, copies):
    values *= copies
    found = summary([Figure(value) for value in values])
    ordered = sorted(values)
    assert found["median_s"] == pytest.approx(ordered[ceil(len(values) / 2) - 1], rel=ROUNDING)
    p99_s = ordered[ceil(len(values) * 99 / 100) - 1] if len(values) >= 100 else None
    assert found["p99_s"] == (p99_s and pytest.approx(p99_s, rel=ROUNDING))
    assert (found["worst_s"], found["worst_seed"]) == (ordered[-1], values.index(ordered[-1]))
    rounded = [float(f"{value:.3g}") for value in values]
    assert sum(bin["seeds"] for bin in found["histogram"]) == len(values)
    for bin in found["histogram"]:
        inside = [value for value in rounded if (bin["from_s"] <= value < bin["to_s"] if value else not bin["to_s"])]
        assert bin["seeds"] == len(inside)


@given(st.lists(st.builds(Figure, SECONDS, st.booleans()), min_size=1, max_size=20), st.randoms())
def test_order_and_resuming_do_not_matter(figures, rng):
    first, *rest = rng.sample(list(enumerate(figures)), len(figures))
    resumed = Distribution.from_plain(json.loads(json.dumps(distribution([first]).plain())))
    for seed, figure in rest:
        resumed.add(seed, figure, passed=True)
    assert resumed.summary(len(figures), str) == summary(figures)


@pytest.mark.parametrize(
    ("ongoing", "bounds"),
    [(1, ["worst_s"]), (5, ["p99_s", "worst_s"]), (201, ["median_s", "p99_s", "worst_s"])],
)
def test_statistic_that_falls_on_an_ongoing_outage_is_a_lower_bound(ongoing, bounds):
    found = summary([*(Figure(number / 1000) for number in range(200)), *[Figure(0.001, ongoing=True)] * ongoing])
    assert (found["lower_bounds"], found["ongoing"], found["ongoing_replay"]) == (bounds, ongoing, "200")


@pytest.mark.parametrize("figure", [None, Figure(0.0)])
def test_runs_that_end_early_raise_the_median(figure):
    runs = distribution((seed, Figure(seed + 1.0)) for seed in range(6))
    for seed in range(6, 10):
        runs.add(seed, figure, passed=False, cut_short=True)
    found = Distribution.from_plain(json.loads(json.dumps(runs.plain()))).summary(10, str)
    assert (found["median_s"], found["runs"], found["unfinished"], found["unfinished_replay"]) == (5, 10, 4, "6")
    assert found["median_interval"]["to_s"] is None
    assert found["percentiles_s"][59:61] == [6, None]


def test_state_from_0_6_keeps_its_ongoing_outages():
    saved = {"counts": [[0.1, 1], [0.2, 1], [0.3, 1]], "worst": [0.3, 2], "not_passed": 0, "ongoing": [1, 1, 0.2]}
    found = Distribution.from_plain(saved).summary(3, str)
    assert (found["median_s"], found["lower_bounds"], found["unfinished_replay"]) == (0.3, ["worst_s"], "1")


def test_no_figure_is_not_zero():
    assert Distribution().summary(5, str) is None
    found = distribution([(3, Figure(0.5))]).summary(5, str)
    assert (found["measured"], found["unmeasured"], found["median_s"]) == (1, 4, 0.5)


def test_size_does_not_depend_on_the_number_of_seeds():
    rng = random.Random(1)
    assert len(distribution((seed, Figure(rng.uniform(0.1, 1))) for seed in range(10_000)).counts) <= 901

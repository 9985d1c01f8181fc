"""The tally of a sweep."""

import random

from raftsim.bughunt.sweep.seed_result import FAILED, Result
from raftsim.bughunt.sweep.tally import MAX_GROUPS, OTHERS, Tally, ranges
from tests.bughunt.sweep.test_process_pool import _plain


def test_tally_is_order_independent() -> None:
    results = [
        Result(seed, FAILED, "failed_check", f"at {seed}: {'ab'[seed % 2]}", {"fact": seed % 3}, {}, seed, 1.0)
        for seed in range(50)
    ]
    shuffled = random.Random(1).sample(results, len(results))
    first, second = Tally(), Tally()
    for one, other in zip(results, [*shuffled], strict=True):
        first.add(one)
        second.add(other)
        second.add(other)  # duplicates are ignored
    assert _plain(first) == _plain(second)
    assert [group.text for _, group in first.ordered()] == ["at 0: a", "at 1: b"]
    assert _plain(Tally.from_plain(first.plain())) == _plain(first)


def test_failure_groups_are_capped() -> None:
    tally = Tally()
    for seed in range(MAX_GROUPS + 5):
        tally.add(Result(seed, FAILED, "failed_check", "x" * (seed % 100) + "y" * (seed // 100)))
    assert len(tally.groups) == MAX_GROUPS + 1
    assert len(tally.groups[OTHERS].seeds) == 5


def test_ranges_merges_consecutive_seeds() -> None:
    assert ranges([5, 1, 2, 9, 3]) == [(1, 3), (5, 5), (9, 9)]
    assert ranges([]) == []

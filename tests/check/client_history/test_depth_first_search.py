"""Postponing writes keeps the search small, and never changes its verdict."""

from collections import Counter
from random import Random

import pytest

from raftsim.check import SOME, Map
from raftsim.check.client_history.depth_first_search import Search
from raftsim.check.client_history.independent_histories import Partition, Parts, Step
from raftsim.check.client_history.simplify import simplify
from tests.check.client_history.histories import Mix, brute_force, generate


def search(history):
    parts = Parts(history, Map())
    return Search(simplify(parts.part(tuple(parts.keys)))).resume(20_000)


def test_search_agrees_with_the_oracle_on_tied_keys():
    mix = Mix(clients=5, keys=3, operations=9, reads=0.1, cas=0.2, deletes=0.2, lists=0.35, open=0.4)
    verdicts = Counter()
    for seed in range(1_000):
        rng = Random(seed)
        history = generate(mix, seed)
        for operation in history:
            if operation.function == "list" and rng.random() < 0.3:
                key = f"k{rng.randrange(mix.keys)}"
                if operation.output.pop(key, None) is None:
                    operation.output[key] = SOME
        expected = brute_force(history)
        assert search(history) is expected, seed
        verdicts[expected] += 1
    assert min(verdicts[True], verdicts[False]) > 200


@pytest.mark.parametrize("seed", range(5))
def test_many_indeterminate_writes_to_tied_keys_are_decided(seed):
    mix = Mix(clients=8, keys=8, operations=300, deletes=0.3, lists=0.1, open=0.8)
    assert search(generate(mix, seed)) is True


def test_write_that_depends_on_another_key_is_not_postponed():
    overwrite = Step(0, called=0, returned=1, finds=(), misses=(), sets=(0, "new"))
    dependent = Step(1, called=0, returned=2, finds=((0, "old"),), misses=(), sets=(1, "copy"))
    assert Search(Partition(("a", "b"), ("old", None), [overwrite, dependent])).resume(100) is True

"""Postponing writes keeps the search small, and never changes its verdict."""

from collections import Counter
from random import Random
from types import SimpleNamespace

import pytest

from raftsim.check import SOME, Map, Operation, linearizable
from raftsim.check.client_history.depth_first_search import Search
from raftsim.check.client_history.independent_histories import NEVER, Partition, Parts, Step
from raftsim.check.client_history.models import Effect
from raftsim.check.client_history.simplify import simplify
from tests.check.client_history.histories import Mix, brute_force, generate
from tests.depth import scaled


def search(history):
    parts = Parts(history, Map())
    return Search(simplify(parts.part(tuple(parts.keys)))).resume(20_000)


def test_search_agrees_with_the_oracle_on_tied_keys():
    mix = Mix(clients=5, keys=3, operations=9, reads=0.1, cas=0.2, deletes=0.2, lists=0.35, open=0.4)
    verdicts = Counter()
    for seed in range(scaled(1_000)):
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
    assert min(verdicts[True], verdicts[False]) > scaled(200)


@pytest.mark.parametrize("seed", range(5))
def test_many_indeterminate_writes_to_tied_keys_are_decided(seed):
    mix = Mix(clients=8, keys=8, operations=300, deletes=0.3, lists=0.1, open=0.8)
    assert search(generate(mix, seed)) is True


def write(slot, returned):
    return Step(slot, called=0, returned=returned, finds=(), misses=(), sets=(slot, 1))


def search_steps(*steps):
    return Search(Partition(("a", "b", "c"), (0, 0, 0), list(steps)))


def test_chain_of_reads_makes_every_key_urgent():
    b_before_a = Step(3, called=0, returned=2, finds=((0, 0), (1, 1)), misses=(), sets=None)
    c_before_b = Step(4, called=0, returned=2, finds=((1, 0), (2, 1)), misses=(), sets=None)
    assert search_steps(write(0, 1), write(1, 2), write(2, 2), b_before_a, c_before_b).resume(100) is True


def test_only_one_order_of_unrelated_writes_is_tried():
    unneeded = Step(3, called=0, returned=NEVER, finds=(), misses=(), sets=(0, 2))
    unrelated = search_steps(write(0, 1), write(1, 1), write(2, 1), unneeded)
    assert (unrelated.resume(100), unrelated.nodes) == (True, 4)


def test_write_that_depends_on_another_key_is_rejected():
    model = SimpleNamespace(initial=0, keys=lambda _: "ab", effect=lambda *_: Effect(finds=(("a", 0),), sets=("b", 1)))
    with pytest.raises(ValueError, match="depends on another"):
        linearizable([Operation("client", "copy", "b", None, None, 0, 1)], model)

"""Tests for the linearizability checker, using a brute-force oracle as well as invalid and long histories."""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from raftsim.check import OK, SOME, UNKNOWN, VIOLATED, Budget, Counterexample, Map, Operation, Register, linearizable
from raftsim.check.client_history.state_sweep import Limits
from tests.check.client_history.histories import Mix, brute_force, disturb, generate, mutations, registers, scramble

NO_SWEEP = Budget(sweep=Limits(steps=0))
NOTHING = Budget(sweep=Limits(steps=0), search_rounds=(1,))


DONE, NOT_DONE = True, False  # of a check-and-set


def op(
    process: str,
    function: str,
    key: str,
    argument: object,
    output: object,
    called: float,
    returned: float | None = None,
) -> Operation:
    return Operation(process, function, key, argument, output, called, returned)


@pytest.mark.parametrize(
    "first", [2_000, *(pytest.param(first, marks=pytest.mark.soak) for first in range(0, 5_000, 500) if first != 2_000)]
)
def test_the_checker_agrees_with_the_oracle(first: int) -> None:
    """Check 1,000 small histories with repeated or unique values, cas, deletes, lists, and open operations."""
    verdicts: Counter[str] = Counter()
    for seed in range(first, first + 500):
        for history in (scramble(Random(seed)), disturb(Random(seed))):
            expected = OK if brute_force(history) else VIOLATED
            history_result = linearizable(history, Map())
            assert history_result.verdict == expected, (seed, str(history_result))
            assert linearizable(history, Map(), budget=NO_SWEEP).verdict == expected, (seed, "by search")
            verdicts[history_result.verdict] += 1
            if history_result.counterexample and not any(operation.function == "list" for operation in history):
                check(history_result.counterexample)
    assert min(verdicts[OK], verdicts[VIOLATED]) > 200, verdicts


def check(found: Counterexample) -> None:
    """Compare a counterexample with the oracle.

    The prefix must be illegal only because of its last response, and `states` must list every possible state.
    """
    history = list(found.prefix)
    assert not brute_force(history), str(found)
    before = [replace(o, returned=None, output=None) if o is found.last else o for o in history]
    assert brute_force(before), str(found)
    (key,) = found.keys
    written = {o.argument if o.function == "put" else o.argument[1] for o in history if o.function in {"put", "cas"}}
    assert found.last.returned is not None
    end = found.last.returned + 1
    possible = {v for v in (None, *written) if brute_force([*before, op("last", "get", key, None, v, end, end)])}
    assert found.states is not None
    assert {state[key] for state in found.states} == possible, str(found)


LINEARIZABLE = {
    "nothing at all": [],
    "touching operations are concurrent": [
        op("a", "put", "x", 1, None, 0, 5),
        op("b", "get", "x", None, None, 5, 6),
        op("b", "get", "x", None, 1, 6, 7),
    ],
    "an open write may happen late": [
        op("a", "put", "x", 1, None, 0),
        op("b", "get", "x", None, None, 1, 2),
        op("b", "get", "x", None, 1, 3, 4),
    ],
    "an open write may never happen": [op("a", "put", "x", 1, None, 0), op("b", "get", "x", None, None, 1, 2)],
    "an open check-and-set may have failed": [
        op("a", "put", "x", 1, None, 0, 1),
        op("a", "cas", "x", (2, 3), None, 2),
        op("b", "get", "x", None, 1, 3, 4),
    ],
    "a check-and-set fails on a value that is never read": [
        op("a", "put", "x", 1, None, 0),
        op("b", "cas", "x", (None, 2), NOT_DONE, 1, 2),
    ],
    "a chain of open ones is seen at its end": [
        op("a", "cas", "x", (None, 1), None, 0),
        op("b", "cas", "x", (1, 2), None, 1),
        op("c", "get", "x", None, 2, 2, 3),
    ],
    "a list in the middle of two puts": [
        op("a", "put", "x", 1, None, 0, 9),
        op("a", "put", "y", 1, None, 0, 9),
        op("b", "list", "", None, {"y": 1}, 1, 2),
        op("b", "list", "", None, {"x": SOME, "y": 1}, 3, 4),
    ],
}

VIOLATIONS = {
    "a phantom": [op("a", "get", "x", None, 1, 0, 1)],
    "a read before the write was asked for": [
        op("a", "get", "x", None, 1, 0, 1),
        op("b", "put", "x", 1, None, 2, 3),
    ],
    "new and then old": [
        op("a", "put", "x", 1, None, 0, 1),
        op("a", "put", "x", 2, None, 2, 9),
        op("b", "get", "x", None, 2, 3, 4),
        op("b", "get", "x", None, 1, 5, 6),
    ],
    "two took the same value": [
        op("a", "cas", "x", (None, 1), DONE, 0, 1),
        op("b", "cas", "x", (None, 2), DONE, 0, 1),
    ],
    "a check-and-set fails without a reason": [op("a", "cas", "x", (None, 1), NOT_DONE, 0, 1)],
    "back from the dead": [
        op("a", "put", "x", 1, None, 0, 1),
        op("a", "delete", "x", None, None, 2, 3),
        op("b", "get", "x", None, 1, 4, 5),
    ],
    "each key alone is right, the lists disagree": [
        op("a", "put", "x", 1, None, 0, 9),
        op("b", "put", "y", 1, None, 0, 9),
        op("c", "list", "", None, {"x": 1}, 1, 2),
        op("d", "list", "", None, {"y": 1}, 1, 2),
    ],
    "a list shows what its prefix does not cover": [
        op("a", "put", "x", 1, None, 0, 1),
        op("a", "list", "y", None, {"x": 1}, 2, 3),
    ],
}


@pytest.mark.parametrize("budget", [None, NO_SWEEP])
@pytest.mark.parametrize("history", LINEARIZABLE.values(), ids=LINEARIZABLE)
def test_valid_history_is_accepted(history: list[Operation], budget: Budget | None) -> None:
    assert brute_force(history)
    assert linearizable(history, Map(), budget=budget).verdict == OK


@pytest.mark.parametrize("budget", [None, NO_SWEEP])
@pytest.mark.parametrize("history", VIOLATIONS.values(), ids=VIOLATIONS)
def test_invalid_history_has_a_counterexample(history: list[Operation], budget: Budget | None) -> None:
    history_result = linearizable(history, Map(), budget=budget)
    assert history_result.verdict == VIOLATED
    assert history_result.counterexample is not None


def test_registers_are_checked_like_maps() -> None:
    history = registers(generate(Mix(clients=5, keys=2, operations=2_000, cas=0.3), seed=3))
    assert linearizable(history, Register()).verdict == OK
    assert linearizable([op("a", "read", "x", None, 7, 0, 1)], Register(initial=7)).verdict == OK
    assert linearizable([op("a", "read", "x", None, 7, 0, 1)], Register()).verdict == VIOLATED


@pytest.mark.parametrize("cas", [0, 0.3])
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(1, 5))])
def test_every_mutation_of_a_good_history_is_found(seed: int, cas: float) -> None:
    history = generate(Mix(clients=8, keys=3, operations=1_500, cas=cas), seed)
    assert linearizable(history, Map()).verdict == OK
    for name, broken in mutations(history, Random(seed)):
        history_result = linearizable(broken, Map())
        assert history_result.verdict == VIOLATED, name
        assert history_result.counterexample is not None
        assert history_result.counterexample.last in broken, name


def test_counterexample_text_for_a_stale_read() -> None:
    history = [
        op("c1", "put", "x", "old", None, 0, 1),
        op("c1", "put", "x", "new", None, 2, 3),
        op("c3", "delete", "x", None, None, 3.5),
        op("c2", "get", "x", None, "old", 4, 5),
        op("c2", "get", "x", None, "new", 6, 7),
        op("c1", "put", "y", "elsewhere", None, 4, 5),
    ]
    history_result = linearizable(history, Map())
    assert history_result.counterexample is not None
    assert history_result.counterexample.states == ({"x": "new"}, {"x": None})
    assert str(history_result).splitlines() == [
        "not linearizable. The history of key 'x' stops being linearizable at operation 4:",
        "  c2: get('x') = 'old', 4.000000 to 5.000000 s",
        "No ordering of the earlier operations allows this result. Possible values just before it:",
        "  'new'",
        "  nothing",
        "Operations in progress at the time:",
        "  c3: delete('x'), called at 3.500000 s, outcome unknown",
    ]


def test_a_valid_claimed_order_proves_linearizability() -> None:
    history = generate(Mix(50, 5, 20_000, cas=0.2, deletes=0.1, lists=0.1, open=0, indexed=True), seed=1)
    assert linearizable(history, Map()).decided_by == {"witness": 1}


def test_an_invalid_claimed_order_is_reported() -> None:
    """The order is reported even though clients couldn't observe it, because the system's claim is false."""
    history = [
        replace(op("a", "put", "x", 1, None, 0, 9), index=2),
        replace(op("b", "put", "x", 2, None, 0, 9), index=3),
        replace(op("c", "get", "x", None, 1, 5, 6), index=3),
    ]
    history_result = linearizable(history, Map())
    assert history_result.verdict == OK
    assert history_result.order == "in this order, 'x' holds 2 at [c: get('x') = 1, 5.000000 to 6.000000 s]"
    early = [op("a", "put", "x", 1, None, 0, 1), op("a", "put", "x", 2, None, 2, 3)]
    assert linearizable(early, Map(), order=[0, 1]).decided_by == {"witness": 1}
    assert "returned before the former" in linearizable(early, Map(), order=[1, 0]).order
    assert "every completed operation exactly once" in linearizable(early, Map(), order=[0]).order
    assert "every completed operation exactly once" in linearizable(early, Map(), order=[0, 1, 1]).order


def test_an_exhausted_budget_is_unknown_not_a_pass() -> None:
    good = generate(Mix(clients=50, keys=5, operations=2_000, cas=0.3), seed=1)
    history_result = linearizable(good, Map(), budget=NOTHING)
    assert history_result.verdict == UNKNOWN
    assert history_result.undecided == (("k0",), ("k1",), ("k2",), ("k3",), ("k4",))
    assert str(history_result).startswith(
        "unknown: too much concurrency to check 2000 operations (undecided keys: k0; k1"
    )
    assert linearizable(good, Map()).verdict == OK


def test_a_violation_is_found_despite_an_undecidable_key() -> None:
    """Searches are interleaved, so the bad key is found while the others are still undecided."""
    history = generate(Mix(clients=50, keys=5, operations=5_000, cas=0.3), seed=1)
    bad = next(n for n, o in enumerate(history) if o.key == "k4" and o.function == "get" and o.output is not None)
    history[bad] = replace(history[bad], output="never written")
    budget = Budget(sweep=Limits(steps=0), search_rounds=(2_000,))
    assert linearizable(history, Map(), budget=budget).verdict == VIOLATED


@pytest.mark.parametrize(
    ("mix", "stage"),
    [
        (Mix(clients=10, keys=5, operations=30_000), "zones"),
        (Mix(clients=10, keys=5, operations=10_000, cas=0.2, deletes=0.1), "sweep"),
        (Mix(clients=50, keys=5, operations=5_000, cas=0.2), "sweep"),
    ],
    ids=str,
)
def test_long_histories_are_decided_within_the_budget(mix: Mix, stage: str) -> None:
    history_result = linearizable(generate(mix, seed=1), Map())
    assert (history_result.verdict, history_result.decided_by[stage] > 0) == (OK, True), str(history_result)


@pytest.mark.parametrize(
    ("broken", "reason"),
    [
        (op("a", "pop", "x", None, None, 0, 1), "unknown function 'pop' for a map"),
        (op("a", "get", "x", None, None, 2, 1), "returned before it was called"),
        (op("a", "cas", "x", "ab", None, 0, 1), "the argument of cas must be a pair"),
        (op("a", "cas", "x", 5, None, 0, 1), "the argument of cas must be a pair"),
    ],
)
def test_an_invalid_history_is_rejected(broken: Operation, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        linearizable([broken], Map())

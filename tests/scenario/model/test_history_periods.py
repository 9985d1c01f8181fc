"""The periods in which a client history is checked."""

from collections import Counter
from math import inf
from random import Random

import pytest

from raftsim.check import Map, Operation, linearizable
from raftsim.scenario import Cluster
from raftsim.scenario.model.history_periods import Restore, history_since, periods, without_overwritten
from tests.call_count import counted_calls

WRITE = Operation("c", "put", "k", 1, None, 1.0, 2.0, 5)
STALE = Operation("c", "get", "k", None, None, 3.0, 4.0)


@pytest.mark.parametrize(
    ("found", "known_index", "verdict"),
    [(1, inf, "ok"), (None, inf, "violated"), (None, 5, "violated"), (None, 4, "ok")],
)
def test_since_ignores_earlier_reads_but_not_lost_writes(found: int | None, known_index: float, verdict: str) -> None:
    """Only a recovery by peers.json may lose writes, after the last index that its servers knew to be committed."""
    history = [WRITE, STALE, Operation("c", "get", "k", None, found, 6.0, 7.0)]
    assert linearizable(history, Map()).verdict == "violated"
    assert linearizable(history_since(5.0, history, known_index), Map()).verdict == verdict


@pytest.mark.parametrize(
    ("saved", "last", "verdict"),
    [
        (3.0, Operation("c", "get", "k", None, 1, 8.0, 9.0, 7), "ok"),
        (3.0, Operation("c", "get", "k", None, None, 8.0, 9.0), "violated"),  # though no client had seen the loss
        (3.0, Operation("c", "get", "k", None, 2, 8.0, 9.0), "violated"),
        (4.5, Operation("c", "get", "k", None, 2, 8.0, 9.0), "ok"),
        # The restored variable has another index.
        (3.0, Operation("c", "cas", "k", (1, 3), output=False, called=8.0, returned=9.0), "ok"),
    ],
)
def test_history_after_restore_starts_from_the_snapshot(saved: float, last: Operation, verdict: str) -> None:
    later = Operation("c", "put", "k", 2, None, 4.0, 5.0, 6)
    before, after = periods([WRITE, later, last], [Restore(saved, saved, 6.0, 7.0)])
    assert before == [WRITE, later]
    assert linearizable(after, Map()).verdict == verdict


def test_unhashable_results_are_supported() -> None:
    command = Operation("c1", "command", "", "acquire a", {"held": True}, 5.0, 6.0)
    assert list(periods([command], [Restore(1.0, 2.0, 3.0, 4.0)]))[-1] == [command]


def random_history(rng: Random) -> tuple[list[Operation], list[Restore]]:
    """Return a history with overlaps, unknown outcomes, and restores, in which a few reads return any earlier value."""
    history, restores, saves, state = [], [], [], {}
    for time in range(1, 30):
        key, kind = rng.choice("aab"), rng.choice(["put", "put", "get", "get", "cas", "delete", "save", "restore"])
        called = time - rng.choice([0.1, 0.1, 0.1, 1.5]) - rng.random() / 100
        returned = None if rng.random() < 0.08 else time + rng.choice([0.1, 0.1, 0.1, 1.5])
        if kind == "save":
            saves.append((time, dict(state)))
        elif kind == "restore" and saves:
            saved_at, saved = rng.choice(saves)
            restores.append(Restore(saved_at - 0.1, saved_at + 0.1, time - 0.1, time + 0.1))
            state = dict(saved)
        elif kind == "get":
            value = state.get(key) if rng.random() < 0.8 else rng.choice([None, *(old.argument for old in history)])
            history.append(Operation(f"c{time}", kind, key, None, value, called, returned))
        elif kind != "restore":
            value = None if kind == "delete" else time
            argument = (state.get(key), value) if kind == "cas" else value
            history.append(Operation(f"c{time}", kind, key, argument, kind == "cas" or None, called, returned))
            if returned is not None or rng.random() < 0.5:
                state[key] = value
    return sorted(history, key=lambda operation: operation.called), restores


def test_shortened_periods_have_the_same_verdicts() -> None:
    shortened = Counter()
    for seed in range(600):
        history, restores = random_history(Random(seed))
        pairs = zip(periods(history, restores), periods(history, restores, without_overwritten), strict=True)
        for whole, short in pairs:
            verdict = linearizable(whole, Map()).verdict
            assert linearizable(short, Map()).verdict == verdict, seed
            shortened[verdict] += len(short) < len(whole)
            if verdict != "ok":
                break
    assert min(shortened["ok"], shortened["violated"]) > 10


def test_shortening_keeps_the_read_that_settled_an_unknown_write() -> None:
    history = [
        Operation("a", "put", "k", 1, None, 1.0),
        Operation("b", "get", "k", None, 1, 2.0, 3.0),
        Operation("b", "put", "k", 2, None, 4.0, 5.0),
        Operation("b", "get", "k", None, 1, 10.0, 11.0),
    ]
    *_, last = periods(history, [Restore(6.0, 7.0, 8.0, 9.0)], without_overwritten)
    assert linearizable(last, Map()).verdict == "violated"


@pytest.mark.parametrize("saves_each_time", [False, True])
def test_final_checks_do_not_examine_the_whole_history_for_each_restore(saves_each_time: bool) -> None:
    def calls_for(restores: int) -> int:
        cluster = Cluster.simulated(1)
        for number in range(restores):
            cluster.write("key", f"first-{number}").unwrap()
        for number in range(restores):
            if saves_each_time or number == 0:
                cluster.save(name := f"backup-{number}")
            cluster.restore(name)
            cluster.write("key", str(number)).unwrap()
            assert cluster.value("key") == str(number)
        with counted_calls() as calls:
            cluster.verify()
            cluster.finish()
        return calls.total

    assert calls_for(40) < 5 * calls_for(8)


def test_operation_that_several_restores_preserve_is_counted_once() -> None:
    cluster = Cluster.simulated(1, clients=[{"name": "app", "rate": "100/s"}])
    cluster.until({"client": "app", "acked": ">= 50"})
    cluster.save("backup")
    for _ in range(3):
        cluster.restore("backup")
    cluster.expect({"linearizable": True})
    checked = cluster._context.report.checked
    (clients,) = cluster._context.server_groups.history.client_results.values()
    assert 50 <= checked.linearizable_reads + checked.linearizable_writes <= clients.acked(0.0)

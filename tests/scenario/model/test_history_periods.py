"""The periods in which a client history is checked."""

from math import inf

import pytest

from raftsim.check import Map, Operation, linearizable
from raftsim.scenario.model.history_periods import Restore, history_since, periods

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

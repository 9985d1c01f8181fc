"""Tests of the histories that forced recoveries start, and of the conflicts between histories."""

from collections.abc import Sequence
from hashlib import sha256

import pytest

from raftsim.raft.config import of
from raftsim.raft.log import HardState
from raftsim.server.history import History, Recovery, peer_conflict, recover_history, recovered_hard_state

OLD = History("old", recoveries=3)


def recover(survivors: str, *, entered: Sequence[str] = (), nonce: int = 42) -> tuple[Recovery, list[str]]:
    return recover_history(OLD, None, of(*survivors), entered=entered, term=7, last_log_term=7, nonce=nonce)


def shared_id(attempt: int) -> str:
    """Return the ID that survivors a and b must both derive, even if they run different releases."""
    return sha256(b"('old', [('a', 'a', True), ('b', 'b', True)], %d)" % attempt).hexdigest()[:16]


@pytest.mark.parametrize("attempt", [0, 1, 2])
def test_survivors_derive_the_first_unused_id_and_skip_terms(attempt: int) -> None:
    undone = [shared_id(earlier) for earlier in range(attempt)]
    recovery, entered = recover("ba", entered=undone)
    assert recovery == Recovery(OLD, History(shared_id(attempt), recoveries=4), term=1_000_007)
    assert entered == [*undone, shared_id(attempt)]


def test_sole_survivor_gets_a_random_id_and_keeps_its_term() -> None:
    first, _ = recover("a", nonce=1)
    second, _ = recover("a", nonce=2)
    assert first.history != second.history
    assert first.term == 7


@pytest.mark.parametrize(("terms_since", "had_leader"), [(-1, False), (0, True), (1, True)])
def test_recovery_is_repeatable_until_a_leader_appends(terms_since: int, had_leader: bool) -> None:
    first, entered = recover("ab", entered=["0", "z"])
    second, now_entered = recover_history(
        first.history,
        first,
        of("a", "b"),
        entered=entered,
        term=first.term + 1,
        last_log_term=first.term + terms_since,
        nonce=0,
    )
    if had_leader:
        assert (second.previous, now_entered) == (first.history, [*entered, second.history.id])
    else:
        assert (second.previous, second.history, now_entered) == (OLD, first.history, entered)


def test_only_the_latest_recoveries_are_remembered() -> None:
    earlier = [str(number) for number in range(1000)]
    recovery, entered = recover("ab", entered=earlier)
    assert entered == [*earlier[1:], recovery.history.id]


@pytest.mark.parametrize(("term", "vote"), [(1000, "b"), (1001, None)])
def test_recovery_keeps_the_vote_only_in_the_same_term(term: int, vote: str | None) -> None:
    recovery = Recovery(OLD, History("new"), term)
    assert recovered_hard_state(HardState(1000, "b"), recovery) == HardState(term, vote, founder=True)


@pytest.mark.parametrize(("theirs", "ours"), [(OLD, OLD), (None, None), (None, History("x")), (History("x"), None)])
def test_equal_histories_conflict_only_across_clusters(theirs: History | None, ours: History | None) -> None:
    assert peer_conflict("n2", "x", theirs, "x", ours) == ""
    assert "cluster 'y'" in peer_conflict("n2", "y", theirs, "x", ours)


@pytest.mark.parametrize(
    ("theirs", "ours", "cause"),
    [
        (None, OLD, "data on n2"),
        (History("a", 2), OLD, "data on n2"),
        (History("z", 4), OLD, "data on this server"),
        (History("a", 3), OLD, "recovered separately"),
        (History("a"), None, "earlier cluster"),
    ],
)
def test_history_conflict_reports_its_cause(theirs: History | None, ours: History | None, cause: str) -> None:
    assert cause in peer_conflict("n2", "x", theirs, "x", ours)

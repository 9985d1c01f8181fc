"""Tests of request defaults, and of the functions that interpret outcomes."""

import pytest

from raftsim.server.requests import (
    LINK_LOST,
    NO_LEADER,
    OK,
    REFUSED,
    UNKNOWN,
    ForceLeave,
    Outcome,
    Query,
    ReadMembership,
    ReadState,
    join_failure,
    rollback_of,
)

ROLLBACK = {"missing_voters": ["c"], "committed": True}


def test_reads_are_linearizable_and_nonblocking_by_default() -> None:
    assert Query(("all",)) == Query(("all",), stale=False, after=None, wait_s=0)
    assert not ReadMembership().stale
    assert not ReadState().stale


def test_force_leave_does_not_prune_by_default() -> None:
    assert not ForceLeave("n1.global").prune


def test_join_failure_says_whether_the_server_may_have_been_added() -> None:
    assert join_failure(Outcome(OK)) == ""
    assert "may have been added: link lost" in join_failure(Outcome(UNKNOWN, reason=LINK_LOST))
    assert "nothing was changed: no leader" in join_failure(Outcome(REFUSED, reason=NO_LEADER))


@pytest.mark.parametrize(
    ("outcome", "expected"),
    [
        (Outcome(UNKNOWN, detail={"rolled_back": ROLLBACK}), ROLLBACK),
        (Outcome(REFUSED, detail={"rolled_back": ROLLBACK}), None),
        (Outcome(UNKNOWN, detail={"id": "c"}), None),
        (Outcome(UNKNOWN, detail="c"), None),
    ],
)
def test_only_unknown_outcomes_report_a_rollback(outcome: Outcome, expected: object) -> None:
    assert rollback_of(outcome) == expected

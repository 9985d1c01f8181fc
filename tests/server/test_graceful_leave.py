"""Tests of the requests that a server submits in order to leave its cluster."""

import pytest

from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.server import requests
from raftsim.server.graceful_leave import leave_steps
from raftsim.server.requests import (
    LAST_VOTER,
    OK,
    REFUSED,
    TRANSFERRING,
    UNREACHABLE,
    AnnounceLeave,
    Outcome,
    ReadStatus,
    RemovePeer,
    TransferLeadership,
)

DONE = Outcome(OK)
BUSY = Outcome(REFUSED, reason=TRANSFERRING)


@pytest.mark.parametrize("role", [LEADER, FOLLOWER, CANDIDATE, PRE_CANDIDATE])
def test_only_a_leader_transfers_leadership_before_its_removal(role: str) -> None:
    steps = leave_steps("a")
    assert next(steps) == AnnounceLeave()
    assert steps.send(DONE) == ReadStatus()
    assert steps.send(Outcome(OK, {"role": role})) == (TransferLeadership() if role == LEADER else RemovePeer(id="a"))


@pytest.mark.parametrize(
    "outcomes",
    [[DONE], [Outcome(REFUSED, reason=LAST_VOTER)], [Outcome(REFUSED, reason=UNREACHABLE)], [BUSY, DONE], [BUSY] * 3],
)
def test_removal_is_retried_only_during_a_transfer_and_at_most_twice(outcomes: list[Outcome]) -> None:
    steps = leave_steps("a")
    next(steps)
    steps.send(DONE)
    *retried, last = outcomes
    for outcome in (Outcome(OK, {"role": FOLLOWER}), *retried):
        assert steps.send(outcome) == RemovePeer(id="a")
    with pytest.raises(StopIteration) as stopped:
        steps.send(last)
    assert stopped.value.value == last


def test_overloaded_server_still_requests_its_removal() -> None:
    overloaded = Outcome(REFUSED, reason=requests.BUSY, detail="max_pending_requests")
    steps = leave_steps("a")
    next(steps)
    assert steps.send(overloaded) == ReadStatus()
    assert steps.send(overloaded) == RemovePeer(id="a")

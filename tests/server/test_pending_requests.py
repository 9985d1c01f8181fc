"""Tests of the table of pending requests and their deadlines."""

from __future__ import annotations

from math import inf

from raftsim.raft.config import of
from raftsim.server.node_settings import NodeSettings
from raftsim.server.pending_requests import PROPOSED, WAITING, WATCHING, PendingRequests
from raftsim.server.requests import OK, UNKNOWN, Outcome
from tests.server.harness import ALL, Station


def table_at(now: float) -> PendingRequests:
    station = Station("a", of("a"))
    station.clock.time = now
    return PendingRequests(station, NodeSettings(), None, first_number=70)


def test_numbers_count_up_from_the_first_number() -> None:
    jobs = table_at(0)
    assert [jobs.next_number() for _ in range(3)] == [71, 72, 73]


def test_only_the_first_outcome_is_reported() -> None:
    jobs = table_at(0)
    outcomes: list[Outcome] = []
    job = jobs.begin(ALL, outcomes.append, relay=False)
    jobs.finish(job, Outcome(UNKNOWN))
    jobs.finish(job, Outcome(OK))
    assert (outcomes, jobs.open) == ([Outcome(UNKNOWN)], {})


def test_next_deadline_tracks_the_earliest_pending_request() -> None:
    jobs = table_at(100)
    waiting, proposed = (jobs.begin(ALL, lambda _: None, relay=False) for _ in range(2))
    jobs.set_deadline(waiting, waiting.wait_until)
    jobs.start_timeout(proposed)
    assert jobs.next_deadline == 105
    assert [jobs.overdue(now) for now in (104.9, 105, 115)] == [[], [waiting], [waiting, proposed]]
    for job, next_deadline in ((waiting, 115), (proposed, inf)):
        jobs.finish(job, Outcome(OK))
        jobs.update_next_deadline()
        assert jobs.next_deadline == next_deadline


def test_withdraw_removes_only_waiting_requests_and_gives_them_no_outcome() -> None:
    jobs = table_at(0)
    outcomes: list[Outcome] = []
    for stage in (WAITING, PROPOSED, WATCHING, WAITING):
        jobs.begin(ALL, outcomes.append, relay=False).stage = stage
    assert [job.stage for job in jobs.withdraw()] == [WAITING, WAITING]
    assert [job.stage for job in jobs.open.values()] == [PROPOSED, WATCHING]
    assert outcomes == []

"""Tests of the table of pending requests and their deadlines."""

from dataclasses import replace
from math import inf
from random import Random

from raftsim.raft.config import of
from raftsim.server.node_settings import NodeSettings
from raftsim.server.pending_requests import WAITING, WATCHING, PendingRequests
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


def test_withdraw_removes_the_requests_and_gives_them_no_outcome() -> None:
    jobs = table_at(0)
    outcomes: list[Outcome] = []
    for stage in (WAITING, WATCHING):
        jobs.begin(ALL, outcomes.append, relay=False).stage = stage
    assert [job.stage for job in jobs.withdraw()] == [WAITING, WATCHING]
    assert jobs.open == {}
    assert outcomes == []


def test_indexes_agree_with_a_scan_of_every_request_and_stay_bounded() -> None:
    rng = Random(1)
    jobs = table_at(0)
    clients = [[].append for _ in range(5)]
    for now in range(3000):
        jobs.set_deadline(jobs.begin(rng.choice([ALL, replace(ALL, after=1)]), rng.choice(clients), relay=False), inf)
        pending = list(jobs.open.values())
        for job in rng.choices(pending, k=2):
            jobs.set_deadline(job, now + rng.choice([0, 1, 5, 50, 10_000]))
        gone = rng.sample(clients, 2)
        assert jobs.blocking_queries_of(gone) == [job for job in pending if job.request.after and job.done in gone]
        if rng.random() < 0.5:
            assert jobs.overdue(now) == [job for job in pending if job.deadline <= now]
            for job in pending:
                if rng.random() < (0.8 if job.deadline <= now else 0.05):
                    jobs.finish(job, Outcome(OK))
            jobs.update_next_deadline()
            assert jobs.next_deadline == min((job.deadline for job in jobs.open.values()), default=inf)
            assert len(jobs._deadlines) <= 2 * len(jobs.open)
    for job in list(jobs.open.values()):
        jobs.finish(job, Outcome(OK))
    assert (jobs._blocking_queries, jobs._new_deadlines) == ({}, {})

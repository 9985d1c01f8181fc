"""Tests that every invariant has a trace that violates it, and is reported as checked only once it's exercised."""

from collections.abc import Callable

from raftsim.check.all_checkers import INVARIANTS
from raftsim.raft.config import of
from raftsim.raft.log import Restored
from raftsim.raft.messages import TimeoutNow
from raftsim.raft.roles import LEADER
from raftsim.server.requests import Command, Outcome, Query
from raftsim.trace.events import OUTCOME, READ, REQUEST
from tests.check import (
    test_commitment,
    test_elections,
    test_logs,
    test_membership,
    test_messages,
    test_queues,
    test_reads,
    test_server_errors,
)
from tests.check.story import BREAKING, Story, command, meta

# Importing them registers their traces.
MODULES = (
    test_commitment,
    test_elections,
    test_logs,
    test_messages,
    test_membership,
    test_queues,
    test_reads,
    test_server_errors,
)


def test_self_contradiction_reports_the_server_once() -> None:
    story = Story()
    story.write("n1", (1, None), 2, command(1, b"a"))
    story.apply("n1", 2)
    story.write("n1", None, 2, command(1, b"b"))
    story.apply("n1", 2)
    messages = {violation.invariant: violation.sentence for violation in story.checkers.violations}
    assert messages["log matching"].count("n1") == 1
    assert messages["state machine safety"].count("n1") == 1


def test_an_invariant_counts_as_checked_from_its_first_relevant_event() -> None:
    """Before the first relevant event, the invariant holds only vacuously."""
    story = Story()

    def apply(name: str) -> None:
        story.apply(name, 1)
        story.apply(name, 2)

    chapters: list[tuple[Callable[[], object], str]] = [
        (lambda: None, "log matching, no exception, ordering"),
        (lambda: story.stand("n1", 1), "one vote per term, voters only"),
        (lambda: story.ask("n1", 1, "n2"), "durable before send, message sanity"),
        (lambda: story.grant("n2", 1, "n1"), "up-to-date votes"),
        (lambda: story.role("n1", LEADER, 1), "election safety"),
        (lambda: story.lead_write("n1", command(1)), "bounded queues, leader append-only"),
        (lambda: story.replicate("n1", "n2", 1, 2), ""),
        (lambda: story.commit("n1", 2, LEADER), "commit quorum, committed is durable"),
        (lambda: story.replicate("n1", "n3", 1, 2), ""),
        (lambda: story.commit("n2", 2), ""),
        (lambda: apply("n1"), ""),
        (lambda: apply("n2"), "state machine safety"),
        (lambda: story.tell("n1", REQUEST, (1, Command(b"x"))), ""),
        (lambda: story.tell("n1", OUTCOME, (1, Outcome("ok"))), "durability"),
        (lambda: story.tell("n1", REQUEST, (2, Query(("get",)))), ""),
        (lambda: story.tell("n1", READ, (2, 2)), "read index"),
        (lambda: story.snapshot("n1", meta(2, 1)), "snapshots are committed"),
        (lambda: story.snapshot("n2", meta(2, 1)), "equal snapshots"),
        (lambda: story.crash("n3"), ""),
        (lambda: story.start("n3", Restored(entries=story.logs["n3"])), "restored as written"),
        (lambda: story.change("n1", of("n1", "n2"), "n2"), "committed is immutable, configuration safety"),
        (lambda: story.elect("n1", 2, "n2"), "leader completeness"),
        (lambda: story.replicate("n1", "n2", 2, 4), ""),
        (lambda: story.send(TimeoutNow(2, "n1", "n2")), "leadership transfer"),
    ]
    before: set[str] = set()
    for happens, judged in chapters:
        happens()
        assert ", ".join(sorted(story.checkers.first_checked.keys() - before)) == judged
        before |= story.checkers.first_checked.keys()
    assert story.broken == []
    assert before == {invariant.name for invariant in INVARIANTS}


def test_every_invariant_has_a_trace_that_violates_it() -> None:
    assert set(BREAKING.values()) == {invariant.name for invariant in INVARIANTS}

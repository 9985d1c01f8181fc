"""`raftsim explore` finds every mutant, or a table here explains why it can't. Each new mutant needs a row."""

from contextlib import closing
from functools import cache
from typing import Any

import pytest

from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.dead_ends import GOALS, DeadEndExplorer
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import Copy, MutatedPackage
from raftsim.storm.raft_rules.rule import RULES

TWO = {"nodes": 2, "terms": 1, "entries": 2, "crashes": 0, "inflight": 2}
TWO_TERMS = {"terms": 2, "entries": 0, "crashes": 0}
FOUND = {  # sufficient bounds, and the first invariant that's violated
    "half-of-the-votes": (TWO, "election safety"),
    "match-seeded": (TWO, "commit on a quorum"),
    "half-is-enough": (TWO, "commit on a quorum"),
    "unsorted-quorum": (TWO, "commit on a quorum"),
    "commit-prior-term": (TWO, "commit of the own term"),
    "any-append-cuts": (TWO, "commit on a quorum"),
    "match-goes-back": (TWO, "ordering"),
    "promise-before-sync": ({"nodes": 2, "terms": 2, "entries": 0, "crashes": 1}, "commit on a quorum"),
    "replies-counted": ({"nodes": 4, "terms": 1, "entries": 0, "crashes": 0, "duplicate": True}, "election safety"),
    "late-grants-counted": (TWO_TERMS, "election safety"),
    "any-log-gets-the-vote": (TWO_TERMS, "leader completeness"),
    "commit-beyond-verified": (TWO_TERMS, "state machine safety"),
    "heartbeat-commits": (TWO_TERMS, "state machine safety"),
}
DEAD_ENDS = {"lower-terms-dropped": {"nodes": 2, "terms": 3, "entries": 0, "crashes": 1}}  # found by -reachable
ONE_CHANGE = TWO_TERMS | {"changes": 1}
WITH_CHANGES = {  # test_membership_changes.py finds these, and runs their counterexamples
    "removed-leader-counts-itself": (ONE_CHANGE, "commit on a quorum"),
    "learners-count": (ONE_CHANGE | {"nodes": 2, "spares": 1, "terms": 1}, "commit on a quorum"),
    "early-change": (ONE_CHANGE, "configuration safety"),
    "two-changes": (ONE_CHANGE | {"changes": 2}, "configuration safety"),
    "config-not-rolled-back": (ONE_CHANGE, "configuration safety"),
    "non-voter-stands": (ONE_CHANGE, "voters only"),
    "leaving-server-never-stands": (ONE_CHANGE | {"nodes": 2, "crashes": 1}, GOALS[0].name),
}
# Within these bounds, the mutants below have no effect unless they're in TOO_LARGE or OTHERS.
SMALL = {"nodes": 2, "terms": 2, "entries": 1, "crashes": 1}
NOT_EXPLORED = {  # mutant module -> the feature that explore doesn't model
    "agent_environment": "agents",
    "agent_lifecycle": "agents",
    "autopilot": "the autopilot",
    "clients": "requests, and the limit of uncommitted entries",
    "durability": "disks: a write ends before the next input",
    "liveness": "clocks",
    "locks": "locks",
    "machines": "the state machine",
    "membership": "joint configurations, and changes that involve snapshots, clocks, transfers, or requests",
    "reads": "reads",
    "recovery": "lost disks, and the files of a log",
    "snapshots": "snapshots",
    "transfer": "leadership transfers",
}
TOO_LARGE = {  # what the bug needs beyond bounds that can be explored in minutes
    "vote-forgotten": "five servers",
    "pre-votes-counted": "five servers",
    "longer-log-gets-the-vote": "a third term",
    "ack-last-index": "a second message on a link, with three servers",
    "vote-asked-before-sync": "three servers, two terms and two crashes",
}
OTHERS = {
    "repeated-request-refused": "the next term ends it",
    "pre-vote-binds": "there are no pre-votes",
    "stale-self-vote": "a write ends before the next input",
    "no-opening-entry": "the next command of a client ends it",
    "probe-stops": "a window has one Append",
    "full-window-stays-full": "a window has one Append",
    "late-stamp": "a write ends before the next input",
    "lease-from-the-answer": "leases; only an unread time differs",
    "loss-told-without-end": "lost disks",
    "single-voter-without-patience": "leases",
    "stale-write-completion": "a write ends before the next input",
    "rollback-overwrites-change": "a rollback, which needs membership changes",
}


def explore(package: Any, bounds: dict[str, Any], explorer: str = "Explorer") -> Any:
    there = package.module("bughunt.explore.dead_ends")  # has or imports all three classes
    return getattr(there, explorer)(there.Bounds(**bounds)).run()


@cache
def healthy() -> tuple[int, int]:
    with closing(Copy()) as package:
        result = explore(package, SMALL)
    assert (result.violation, result.complete) == (None, True)
    return result.states, result.steps


@pytest.mark.integration
@pytest.mark.parametrize("id", FOUND)
def test_injected_bug_is_found(id: str) -> None:
    bounds, rule = FOUND[id]
    with closing(MutatedPackage(id)) as package:
        assert explore(package, bounds).violation.invariant == rule


@pytest.mark.integration
@pytest.mark.parametrize(("id", "bounds"), DEAD_ENDS.items())
def test_dead_end_is_found(id: str, bounds: dict[str, Any]) -> None:
    assert DeadEndExplorer(Bounds(**bounds)).run().violation is None
    with closing(MutatedPackage(id)) as package:
        assert explore(package, bounds, DeadEndExplorer.__name__).violation.invariant == GOALS[1].name


# These mutants test Raft's rules, which the explorer doesn't check.
FOR_RULES = {id: None for id, mutant in CATALOGUE.items() if mutant.failed_check in {rule.check for rule in RULES}}
REMAINING = [id for id in CATALOGUE if id not in FOUND | DEAD_ENDS | WITH_CHANGES | FOR_RULES]
SAMPLE = {"vote-forgotten", "no-opening-entry", "removal-unconfirmed"}  # one for each table of reasons


def test_every_remaining_mutant_has_a_reason() -> None:
    for id in REMAINING:
        module = CATALOGUE[id].inject.__module__.rpartition(".")[2]
        assert id in TOO_LARGE or id in OTHERS or module in NOT_EXPLORED, id


@pytest.mark.integration
@pytest.mark.parametrize(
    "id",
    [id if id in SAMPLE else pytest.param(id, marks=[pytest.mark.soak, pytest.mark.exhaustive]) for id in REMAINING],
)
def test_remaining_mutants_are_undetectable_within_small_bounds(id: str) -> None:
    with closing(MutatedPackage(id)) as package:
        result = explore(package, SMALL)
    assert result.violation is None
    assert id in {*TOO_LARGE, *OTHERS} or (result.states, result.steps) == healthy()

"""Test that random simulations find every kind of mutant, and that the expected checker reports each one.

`raftsim mutants -search` measures how quickly each mutant is found. See docs/reference/mutants.md.
"""

from unittest.mock import Mock

import pytest

from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage
from raftsim.bughunt.sweep import mutant_hunt
from raftsim.bughunt.sweep.mutant_hunt import hunt

pytestmark = pytest.mark.integration


SEEDS = 40
STORM_S = 10.0
# Only rules are expected to find these. For the others, the rules are off, because one would end the run first.
FOUND_BY_RULES = {"early-change", "failed-snapshot-is-the-last", "inflight-bytes-leak", "min-quorum-ignored"}
FOUND = [  # (mutant, expected checkers, first seed to try); earlier seeds don't find the mutant
    ("vote-forgotten", {"one vote per term"}, 0),
    ("any-log-gets-the-vote", {"up-to-date votes", "election rules"}, 0),
    ("half-of-the-votes", {"voters only"}, 0),
    ("promise-before-sync", {"durable before send"}, 0),
    ("commit-prior-term", {"commit quorum"}, 0),
    ("half-is-enough", {"commit quorum"}, 0),
    ("learners-count", {"commit quorum"}, 0),
    ("count-own-unsynced", {"committed is durable", "commit quorum"}, 1),
    ("commit-beyond-verified", {"state machine safety", "ordering"}, 289),
    ("force-without-a-word", {"leadership transfer"}, 0),
    ("early-change", {"configuration safety", "leader rules"}, 6),
    ("snapshot-of-config-in-force", {"snapshots are committed", "convergence"}, 9),
    ("snapshot-not-frozen", {"equal snapshots"}, 2),
    ("log-without-limit", {"bounded queues"}, 4),
    ("answer-by-index", {"durability", "prompt responses"}, 1),
    ("append-without-sync", {"restored as written", "convergence"}, 0),
    ("failed-snapshot-is-the-last", {"storage rules"}, 0),
    ("inflight-bytes-leak", {"storage rules"}, 0),
    ("min-quorum-ignored", {"quorum margin"}, 98),
    (
        "retry-applied-twice",
        {"no phantoms", "exactly once", "linearizability", "fresh reads", "applied at most once"},
        8,
    ),
]


@pytest.mark.parametrize(("id", "checkers", "seed"), FOUND, ids=[id for id, *_ in FOUND])
def test_swarm_finds_the_mutant(id: str, checkers: set[str], seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    def without_rules(mutant: str) -> MutatedPackage:
        package = MutatedPackage(mutant)
        monkeypatch.setattr(package.module("bughunt.swarm.swarm_run"), "stop_at_broken_rule", Mock())
        return package

    if id not in FOUND_BY_RULES:
        monkeypatch.setattr(mutant_hunt, "MutatedPackage", without_rules)
    found = hunt(id, range(seed, seed + SEEDS), 1, STORM_S)
    assert found.finds, f"not found in {found.seeds} seeds"
    assert set(found.failed_checks) <= checkers


@pytest.mark.parametrize(
    ("id", "storm_s", "seed"),
    [
        ("single-voter-without-patience", 3, 9),
        ("change-never-taken-back", 3, 24),
        ("rollback-needs-quorum", 5, 32),
        ("removal-unchecked-without-quorum", 5, 7),
        ("removal-unconfirmed", 5, 11),
        ("not-found-before-commit", 5, 17),
        ("failover-window-fixed", 5, 68),
        ("transfer-before-rollback", 5, 16),
        ("stall-without-rollback", 5, 47),
        ("loss-told-without-end", 3, 1),
        ("refused-demotion-raises", 3, 33),
        ("refused-transfer-happens", 10, 35),
        ("command-too-large", 3, 18),
        ("joint-left-after-failed-transfer", 3, 181),
        ("later-configuration-saved", 3, 58),
        ("snapshot-without-space-stops", 3, 462),
        ("cluster-id-from-addresses", 3, 3),
    ],
)
def test_swarm_finds_bugs_from_earlier_releases(id, storm_s, seed) -> None:
    assert hunt(id, range(seed, seed + 5 * SEEDS), 1, storm_s).finds

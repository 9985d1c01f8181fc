"""Random simulations find planted bugs of every kind, and the expected checker reports each.

`raftsim mutants -search` measures how soon each is found: see docs/reference/mutants.md.
"""

from __future__ import annotations

import pytest

from raftsim.bughunt.sweep.mutant_hunt import hunt

SEEDS = 40
STORM_S = 10.0
FOUND = [  # mutant, its judges, the first seed to try: none before it finds the mutant
    ("vote-forgotten", {"one vote per term"}, 0),
    ("any-log-gets-the-vote", {"up-to-date votes"}, 0),
    ("half-of-the-votes", {"voters only"}, 0),
    ("promise-before-sync", {"durable before send"}, 0),
    ("commit-prior-term", {"commit quorum"}, 0),
    ("half-is-enough", {"commit quorum"}, 0),
    ("learners-count", {"commit quorum"}, 3),
    ("count-own-unsynced", {"committed is durable", "commit quorum"}, 0),
    ("commit-beyond-verified", {"state machine safety", "ordering"}, 15),
    ("force-without-a-word", {"leadership transfer"}, 0),
    ("early-change", {"configuration safety"}, 0),
    ("snapshot-of-config-in-force", {"snapshots are committed", "convergence"}, 8),
    ("snapshot-not-frozen", {"equal snapshots"}, 2),
    ("log-without-limit", {"bounded queues"}, 3),
    ("answer-by-index", {"durability"}, 22),
    ("append-without-sync", {"restored as written", "convergence"}, 1),
    ("retry-applied-twice", {"no phantoms", "exactly once", "linearizability", "fresh reads"}, 3),
]


@pytest.mark.slow
@pytest.mark.parametrize(("id", "judges", "seed"), FOUND, ids=[id for id, *_ in FOUND])
def test_the_swarm_finds_it(id: str, judges: set[str], seed: int) -> None:
    found = hunt(id, range(seed, seed + SEEDS), 1, STORM_S)
    assert found.finds, f"not found with {found.seeds} seeds"
    assert set(found.judges) <= judges


@pytest.mark.slow
@pytest.mark.parametrize(
    ("id", "storm_s", "seed"),
    [
        ("single-voter-without-patience", 3, 10),
        ("change-never-taken-back", 3, 21),
        ("rollback-needs-quorum", 5, 21),
        ("removal-unchecked-without-quorum", 5, 10),
        ("not-found-before-commit", 5, 30),
        ("failover-window-fixed", 5, 83),
        ("transfer-before-rollback", 5, 21),
        ("stall-without-rollback", 5, 72),
        ("loss-told-without-end", 3, 21),
        ("refused-demotion-raises", 3, 2),
        ("refused-transfer-happens", 10, 26),
        ("command-too-large", 3, 1),
        ("joint-left-after-failed-transfer", 3, 30),
        ("later-configuration-saved", 3, 16),
        ("snapshot-without-space-stops", 3, 16),
        ("cluster-id-from-addresses", 3, 31),
    ],
)
def test_the_swarm_finds_a_mistake_of_an_earlier_release(id, storm_s, seed) -> None:
    assert hunt(id, range(seed, seed + 5 * SEEDS), 1, storm_s).finds

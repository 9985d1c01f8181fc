"""Differently shaped Rafts, so that the fault schedule isn't tuned to one. Each bug in injected_bugs.py fits all."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from raftsim.grader.invariants.rules import MESSAGES
from raftsim.grader.loading.implementation import Implementation, implementation
from raftsim.grader.simulating.run import Options, Run
from tests.grader.injected_bugs import BUGS, MY_RAFT

SEEDS: Final = 300
SHAPED_RAFT: Final = Path(__file__).with_name("shaped_raft.py")
COMMITS_WHOLE_LOG: Final = "a follower commits up to the end of its log"
_NO_SNAPSHOTS: Final = {"snapshot": None}
SHAPES: Final[Mapping[str, Mapping[str, Any]]] = {
    "plain": {},
    "batches": {"batch": 20, "backtrack": "term", **_NO_SNAPSHOTS},
    "batches and no-op": {
        "batch": 20,
        "backtrack": "term",
        "has_no_op": True,
        "election_s": (1, 2),
        "heartbeat_s": 0.1,
    },
    "single entries": {"batch": 1, "backtrack": "commit", "has_no_op": True},
    "slowest": {"batch": 1, "backtrack": "one", "is_eager": False, "heartbeat_s": 0.1, **_NO_SNAPSHOTS},
    "heartbeats only": {"backtrack": "shared term", "is_eager": False, "election_s": (0.3, 0.45), "heartbeat_s": 0.1},
    "pipelined": {"batch": 20, "backtrack": "term", "is_optimistic": True, "has_no_op": True},
    "empty heartbeats": {"has_empty_heartbeats": True, "election_s": (0.01, 0.03), "heartbeat_s": 0.004},
}


def shaped(shape: str, bug: str = "") -> Implementation:
    """Return the Raft with this shape and, optionally, a bug."""
    source = MY_RAFT.read_text() + SHAPED_RAFT.read_text().replace("from tests.grader.my_raft import Raft", "")
    if bug:
        source = source.replace(*BUGS[bug])
    namespace: dict[str, Any] = {}
    exec(compile(source, "<shaped raft>", "exec"), namespace)
    user = implementation(type("Raft", (namespace["ShapedRaft"],), dict(SHAPES[shape])))
    return replace(user, facts=user.facts | {MESSAGES})


def harmless_because(shape: str, bug: str) -> str:
    """Return the reason why a bug can't do harm in a shape, or "" if it can."""
    traits = SHAPES[shape]
    if "snapshot" in bug and not traits.get("snapshot", True):
        return "the shape has no snapshots"
    trusts_leader_commit = bug in (COMMITS_WHOLE_LOG, "a follower takes the leader's commit index")
    if trusts_leader_commit and not (traits.get("batch") or traits.get("has_empty_heartbeats")):
        return "every message reaches the end of the leader's log, so leaderCommit is never beyond its last entry"
    if bug == COMMITS_WHOLE_LOG and traits.get("backtrack") == "one":
        return (
            "the leader never retries before the first conflict, so the first accepted message removes the stale tail"
        )
    return ""


def first_failing_seed(user: Implementation, seeds: int = SEEDS, servers: int = 3) -> int | None:
    return next((seed for seed in range(seeds) if Run(user, seed, Options(servers)).simulate().violation), None)

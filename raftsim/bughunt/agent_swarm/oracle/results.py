"""The names of the oracle's checks and facts, and a run's results."""

from __future__ import annotations

from collections import Counter
from typing import Final

from raftsim.bughunt.agent_swarm import excuses
from raftsim.check.violation import Violation
from raftsim.storm.promises import check_names

LINEARIZABLE: Final = check_names.LINEARIZABLE
STALE_READS: Final = check_names.STALE_READS
REQUESTED_CHANGES: Final = check_names.REQUESTED_CHANGES
NO_EFFECT: Final = check_names.NO_EFFECT
EXACTLY_ONCE: Final = check_names.EXACTLY_ONCE
SESSIONS: Final = "unique sessions"
RETRIES: Final = "client retries"
LEASES: Final = check_names.LEASES
BACKUPS: Final = "exact backups"
RESTORES: Final = "exact restores"
WATCHES: Final = check_names.WATCHES
ACCESS: Final = "access control"
MEMBERSHIP: Final = check_names.MEMBERSHIP
STATUS: Final = "accurate status"
RESPONSES: Final = "documented responses"
BOOTSTRAP: Final = "single bootstrap"
CATCH_UP: Final = "bounded catch-up"
MAJORITY: Final = "majority serves"
TOLERANCE: Final = "true failure tolerance"
SAFE_CHANGES: Final = "changes keep service"
LASTING_REMOVALS: Final = "lasting removals"
CLEANUP: Final = "only dead servers removed"
OVERLAP: Final = "overlapping votes"
BOUNDED_LOG: Final = "bounded log"
STRANGERS: Final = "strangers stay out"

# What a run may exercise. A fact that no run of a search reports shows a gap in the search.
FACTS: Final = (
    "read",
    "stale read",
    "write ok",
    "write conflict",
    "write refused",
    "write unknown",
    "unknown write applied",
    "write inherited by a recovery",
    "client outlived its history",
    "lock acquired",
    "lock renewed",
    "lock expired",
    "lock restored",
    "watch event",
    "stream event",
    "access denied",
    "configuration read",
    "removal checked",
    "transfer checked",
    "backup checked",
    "restore checked",
    "forwarded write",
    *excuses.FACTS,
)


class Results:
    """`violation` is the earliest one so far. `undecided` says why checking stopped early, or is ""."""

    def __init__(self) -> None:
        self.violation: Violation | None = None
        self.undecided = ""
        self.facts: Counter[str] = Counter()

    def fail(self, check: str, time: float, host: str, message: str) -> None:
        if not self.undecided and (self.violation is None or time < self.violation.time):
            self.violation = Violation(check, time, host, message)

    def count(self, fact: str) -> None:
        assert fact in FACTS, fact
        self.facts[fact] += 1

"""The names of the oracle's checks and facts, and a run's results."""

from __future__ import annotations

from collections import Counter
from typing import Final

from raftsim.bughunt.agent_swarm import excuses
from raftsim.check.violation import Violation

LINEARIZABLE: Final = "linearizable requests"
STALE_READS: Final = "committed stale reads"
REQUESTED_CHANGES: Final = "only requested changes"
NO_EFFECT: Final = "refused means no effect"
EXACTLY_ONCE: Final = "applied at most once"
SESSIONS: Final = "unique sessions"
RETRIES: Final = "client retries"
LEASES: Final = "lock leases"
BACKUPS: Final = "exact backups"
RESTORES: Final = "exact restores"
WATCHES: Final = "ordered watches"
ACCESS: Final = "access control"
MEMBERSHIP: Final = "linearizable membership"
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

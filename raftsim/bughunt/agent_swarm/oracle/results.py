"""The names of the oracle's checks and facts, and a run's results.

docs/reference/checks.md states the checks that have no comment here.
"""

from collections import Counter
from typing import Final

from raftsim.bughunt.agent_swarm import excuses
from raftsim.check.violation import Violation
from raftsim.storm.promises import check_names

# Every read, write, conflict, and lock renewal matches a state that was current during the request, including its
# indexes and pagination.
LINEARIZABLE: Final = check_names.LINEARIZABLE
# A stale read returns a committed state that isn't older than its server's.
STALE_READS: Final = check_names.STALE_READS
# Every change to a variable is exactly what a user requested, and its `cas` index matched.
REQUESTED_CHANGES: Final = check_names.REQUESTED_CHANGES
# A write that was refused or got a conflict is never applied.
NO_EFFECT: Final = check_names.NO_EFFECT
# No write is applied twice, even across a restore or a rebuild.
EXACTLY_ONCE: Final = check_names.EXACTLY_ONCE
SESSIONS: Final = "unique sessions"
RETRIES: Final = "client retries"
# Only the holder changes a locked variable, and a lock never expires early.
LEASES: Final = check_names.LEASES
# An archive has a correct digest, and a state that a read could have returned.
BACKUPS: Final = "exact backups"
# A restore installs the entire archive at one index, keeps locks as documented, and never lowers indexes or fencing
# tokens. A refused restore changes nothing.
RESTORES: Final = "exact restores"
# After a recovery or a restore from another history, indexes are above all that any history had committed, and below
# 2**53. The first part depends on the leaders' clocks, so it isn't checked once a clock has had a fault.
FRESH_INDEXES: Final = "fresh indexes"
# Watches and event streams report committed changes in order. Streams have no undocumented gaps, and blocking queries
# don't return early.
WATCHES: Final = check_names.WATCHES
ACCESS: Final = "access control"
# A read returns a current leader's configuration, which may not be committed yet. A removal succeeds only after it's
# committed, and a transfer only after the old leader has stepped down.
MEMBERSHIP: Final = check_names.MEMBERSHIP
STATUS: Final = "accurate status"
RESPONSES: Final = "documented responses"
# Wiping at most half as many servers as the cluster had at its smallest never creates a second cluster.
BOOTSTRAP: Final = "single bootstrap"
CATCH_UP: Final = "bounded catch-up"
# A connected majority of intact voters serves without an operator, and keeps its connections.
MAJORITY: Final = "majority serves"
# `FailureTolerance` doesn't count a voter that failed 6 seconds ago, and stopping that many servers leaves a cluster
# that serves.
TOLERANCE: Final = "true failure tolerance"
# A membership request doesn't stop writes, even while a follower has a fault.
SAFE_CHANGES: Final = "changes keep service"
# A server that was responding when the operator removed it stays out until it's restarted or added.
LASTING_REMOVALS: Final = "lasting removals"
# The cluster never removes a server on its own while a connected member can reach it.
CLEANUP: Final = "only dead servers removed"
# Without joint consensus, a change affects at most one disk's vote.
OVERLAP: Final = "overlapping votes"
BOUNDED_LOG: Final = "bounded log"
# A server that reuses an old address doesn't join the cluster, unless that address is in a join list or in the leader's
# configuration. That includes an address that DNS or a load balancer gave to a join attempt that's still under way.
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
    "fresh indexes checked",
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

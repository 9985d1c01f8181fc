"""Reads the leader's commit probes (server/commit_probes.py), which show whether a member could store an entry now."""

from enum import Enum, auto
from typing import Final

from raftsim.ops.why.leadership import Claim
from raftsim.ops.why.roster import Server
from raftsim.server.commit_probes import PROBES_SINCE
from raftsim.server.status_types import ProbeResult, ProbeStatus

_TOLERATED_LOSS: Final = 1 / 8  # of a burst
_SHORTEST_LIMIT_S: Final = 0.5  # With short timeouts, a busy machine would otherwise look like a slow disk.
_LATE_LIMITS: Final = 2  # The wait includes a round trip.
_STUCK_LIMITS: Final = 6
_REQUEST_DELAY_S: Final = 0.1


class Readiness(Enum):
    READY = auto()
    UNCHECKED = auto()  # It can't be probed, like another product's server.
    PENDING = auto()
    LOSSY = auto()
    SLOW = auto()
    STUCK = auto()
    FAILING = auto()


NOT_READY: Final = (Readiness.LOSSY, Readiness.SLOW, Readiness.STUCK, Readiness.FAILING)


def probes_of(claim: Claim | None) -> ProbeStatus | None:
    status = claim.report.status if claim and claim.report else None
    return status["why"].get("probes") if status else None


def result_for(server: Server, probes: ProbeStatus) -> ProbeResult | None:
    return next((result for result in probes["servers"] if result["id"] == server.member.id), None)


def readiness(server: Server, claim: Claim | None) -> Readiness:
    """Only a round that started during the survey shows that a member is ready."""
    status = claim.report.status if claim and claim.report else None
    if claim is None or status is None or status.get("peer_protocol", 0) < PROBES_SINCE:
        return Readiness.UNCHECKED
    probes = probes_of(claim)
    # A server can keep using a log that was deleted, but can't create a file next to it.
    if (probes and server.member.id in probes["too_old"]) or (server.process and server.process.lacks_files):
        return Readiness.UNCHECKED
    result = result_for(server, probes) if probes else None
    if probes is None or result is None:
        return Readiness.PENDING
    if problem := _problem(result, probes):
        return problem
    at_s, _ = claim.reports[-1]
    is_fresh = result["age_s"] is not None and result["age_s"] <= at_s + _REQUEST_DELAY_S
    return Readiness.READY if is_fresh and result["lost"] is not None else Readiness.PENDING


def _problem(result: ProbeResult, probes: ProbeStatus) -> Readiness | None:
    limit_s = max(_SHORTEST_LIMIT_S, probes["limit_s"])
    is_late = result["waiting_s"] >= _LATE_LIMITS * limit_s
    if (result["lost"] or 0) > _TOLERATED_LOSS * probes["burst"]:
        return Readiness.LOSSY
    if is_late and max(result["waiting_s"], result["sync_s"]) >= _STUCK_LIMITS * limit_s:
        return Readiness.STUCK
    if result["error"]:
        return Readiness.FAILING
    return Readiness.SLOW if is_late or result["sync_s"] > limit_s else None

"""Defines `verdict_of`, which decides what every screen says about a running cluster, live or simulated."""

from dataclasses import dataclass
from typing import Any, Final

from raftsim.base.phrases import listed
from raftsim.ops.why.case import Case
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.next_step import Kind, NextStep, next_step
from raftsim.ops.why.probes import Readiness
from raftsim.ops.why.server_state import WORKING, State
from raftsim.products.observation import Reachability

_RUNNING: Final = (*WORKING, State.LEADERLESS, State.LAGGING, State.STALLED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    health: Health
    headline: str
    leader: str | None  # its name
    writable: bool | None
    tolerance: int | None  # how many more voters can fail, or None if there's no quorum or that's unknown
    problems: tuple[str, ...]
    faults: tuple[str, ...]
    next: NextStep | None  # None if the cluster is healthy

    def plain(self) -> dict[str, Any]:
        """Return the JSON data that the web UI and the status pages display."""
        return {
            "health": self.health.value,
            "headline": self.headline,
            "leader": self.leader,
            "writable": self.writable,
            "tolerance": self.tolerance,
            "problems": list(self.problems),
            "faults": list(self.faults),
            "next": self.next and self.next.plain(),
        }


def verdict_of(diagnosis: Diagnosis) -> Verdict:
    case = diagnosis.case
    return Verdict(
        health=diagnosis.health,
        headline=headline(diagnosis),
        leader=case.name(case.cluster.leader) if case.cluster.leader else None,
        writable=diagnosis.writable,
        tolerance=diagnosis.tolerance,
        problems=tuple(finding.summary for finding in diagnosis.findings),
        faults=tuple(fault.describe() for fault in case.faults),
        next=next_step(diagnosis),
    )


def unchecked_verdict(reason: str) -> Verdict:
    """Return the verdict for a cluster that can't be observed, such as one that was destroyed."""
    problem = f"The last attempt failed: {reason.removesuffix('.')}."
    return Verdict(
        health=Health.UNKNOWN,
        headline="Unknown: the cluster can't be checked",
        leader=None,
        writable=None,
        tolerance=None,
        problems=(problem,),
        faults=(),
        next=NextStep(Kind.WAIT, "Wait", problem),
    )


def headline(diagnosis: Diagnosis) -> str:
    """Return the status line: the state, the numbers, and then the consequence."""
    case, health = diagnosis.case, diagnosis.health
    cluster = case.cluster
    leader = f"leader {case.name(cluster.leader)}" if cluster.leader else ""
    if case.is_halted:
        is_paused = any(process.running for process in case.processes)
        return "No leader: every server is paused or down" if is_paused else "Stopped: no server is running"
    if diagnosis.needs_recovery and not cluster.lost_quorum:
        return "No leader: quorum lost (too few voters have their data)"
    if case.processes and cluster.voters and not cluster.claim and cluster.has_quorum is None:
        return f"No leader: waiting for an election, {_count(case)}"
    if health is Health.UNKNOWN:
        return _unknown(diagnosis, leader)
    if health is Health.OUTAGE and cluster.lost_quorum:
        return f"No leader: quorum lost ({_count(case)}, {cluster.quorum} required)"
    if health is Health.OUTAGE and not cluster.has_quorum:
        return f"No leader: {_count(case) or 'no member has one'}, but writes are failing"
    details = ", ".join(filter(None, (leader, _count(case), _consequence(diagnosis))))
    return f"{health.capitalize()}: {details}{_unchecked(case) if diagnosis.writable else ''}"


def _unknown(diagnosis: Diagnosis, leader: str) -> str:
    details = [leader, "writes commit"] if diagnosis.writable else []
    if leader and diagnosis.case.cluster.commits is None:
        details = [leader, "commits unverified"]
    if diagnosis.other_cases:
        details.append(f"{len(diagnosis.other_cases) + 1} different clusters")
    if diagnosis.case.processes:  # Every server was queried, so the addresses would add nothing.
        return f"Unknown: {', '.join(filter(None, details)) or 'no leader is confirmed'}"
    vantage = f"as seen from {listed(diagnosis.seen_from)}" if diagnosis.seen_from else "no server responded"
    return f"Unknown, {vantage}" + (f": {', '.join(filter(None, details))}" if details else "")


def _unchecked(case: Case) -> str:
    """Return what the verdict has no evidence of, because some servers can't be probed."""
    cluster = case.cluster
    servers = cluster.with_readiness([Readiness.UNCHECKED])
    if not servers:
        return ""
    subjects = "packet loss" if cluster.progress.saw_commit else "idle disks, packet loss"
    where = "" if len(servers) == len(cluster.readiness) else f" on {case.names(servers)}"
    return f" (not checked{where}: {subjects})"


def _count(case: Case) -> str:
    """Return a phrase such as `2/3 servers up`. It only says "up" if the others are known to be down."""
    cluster = case.cluster
    if not cluster.voters:
        return ""
    unverified = cluster.in_state([State.UNKNOWN], cluster.voters)
    running = len(cluster.in_state(_RUNNING, cluster.voters)) + sum(
        server.port is Reachability.OK for server in unverified
    )
    down = len(cluster.in_state([State.DOWN], cluster.voters))
    noun = "servers" if len(cluster.voters) == len(cluster.members) else "voters"
    return f"{running}/{len(cluster.voters)} {noun} {'up' if running + down == len(cluster.voters) else 'reachable'}"


def _consequence(diagnosis: Diagnosis) -> str:
    if not diagnosis.writable:
        return "writes may fail" if diagnosis.writable is None else "writes are failing"
    tolerance = diagnosis.tolerance
    if tolerance is None:
        return "fault tolerance unknown"
    if tolerance == 0:
        return "no fault tolerance"
    return f"tolerates {tolerance} failure{'s' if tolerance > 1 else ''}"

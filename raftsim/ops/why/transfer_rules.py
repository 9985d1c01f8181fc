"""The rules about followers that are catching up, which only a raftsim leader reports."""

from collections.abc import Iterator

from raftsim.ops.why.case import Case
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import WORKING, State, follower_report, transfer_to
from raftsim.server.status_types import TransferStatus
from raftsim.server.transfer_text import describe_transfer, is_outpaced


def transfer_findings(case: Case) -> Iterator[Finding]:
    awaited = awaited_voters(case)
    for server in case.cluster.in_state([State.LAGGING]):
        transfer = transfer_to(server, case.cluster.claim)
        if transfer is None:
            continue
        summary, step = _assess(transfer, case.name(server))
        if server in awaited:
            summary += " The quorum needs it, so writes have to wait."
        yield Finding(
            cause=Cause.LAGGING,
            servers=(server.key,),
            summary=summary,
            evidence=(f"Transfer: {describe_transfer(transfer)}.",),
            confidence=Confidence.PROVEN,
            steps=(step,),
        )


def awaited_voters(case: Case) -> list[Server]:
    """Return the voters that are catching up, or [] if the others may form a quorum without them."""
    cluster = case.cluster
    receiving = [
        voter for voter in cluster.in_state([State.LAGGING], cluster.voters) if transfer_to(voter, cluster.claim)
    ]
    return [] if _has_quorum_without(receiving, case) else receiving


def transfer_blocks_writes(case: Case) -> bool:
    """Return whether no write can commit until a voter has received older entries. No write needs to be pending."""
    claim = case.cluster.claim
    behind = []
    for voter in awaited_voters(case):
        report = follower_report(voter, claim)
        if claim and report and (report.index or 0) < claim.expected_index:
            behind.append(voter)
    return bool(behind) and not _has_quorum_without(behind, case)


def _has_quorum_without(excluded: list[Server], case: Case) -> bool:
    cluster = case.cluster
    candidates = cluster.in_state([*WORKING, State.LAGGING, State.UNKNOWN], cluster.voters)
    return sum(voter not in excluded for voter in candidates) >= cluster.quorum


def _assess(transfer: TransferStatus, name: str) -> tuple[str, Step]:
    if transfer["stalled"]:
        return f"The transfer to {name} has stalled.", Step(f"Check {name}'s disk and network")
    if is_outpaced(transfer):
        step = Step(f"If this continues, reduce the write rate, or give {name} a faster link or disk")
        return f"{name} is behind, and new writes arrive as fast as it can receive them.", step
    return f"{name} is catching up.", Step("Wait for the transfer to finish")

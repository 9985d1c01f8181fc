"""Describes a running cluster for `raftsim twin`, from the same diagnosis that `raftsim why` prints."""

from __future__ import annotations

from typing import Final

from raftsim.api_client.client import ApiError
from raftsim.ops.why.case import Case
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.ops.why.report import unreachable_error
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import WORKING, State, follower_report
from raftsim.ops.why.status_rules import statuses
from raftsim.ops.why.watch import watch
from raftsim.products import observed_cluster
from raftsim.products.observed_cluster import Assumption, Observed
from raftsim.products.servers import Servers

_UP: Final = (*WORKING, State.LAGGING, State.LEADERLESS)


def query_cluster(servers: Servers) -> list[Observed]:
    """Query a cluster and return its description. Raises ApiError if no server lists the members."""
    return [describe_cluster(watch(servers))]


def describe_cluster(diagnosis: Diagnosis) -> Observed:
    """Convert a diagnosis. A member that runs but can't take part in Raft is treated as down. Raises ApiError."""
    case = diagnosis.case
    cluster = case.cluster
    if not diagnosis.seen_from:
        raise unreachable_error(diagnosis.observations)
    if not diagnosis.has_members:
        raise ApiError(" ".join(["can't list the members.", *_explanation(diagnosis)]))
    return Observed(
        case.product.title,
        tuple(_describe_server(server, case) for server in cluster.members),
        alarms=tuple(sorted({alarm.name for alarm in cluster.alarms})),
        status=next(iter(statuses(case)), None),
    )


def _explanation(diagnosis: Diagnosis) -> list[str]:
    sentences: list[str] = []
    for finding in diagnosis.findings:
        sentences += (finding.summary, *finding.evidence)
        sentences += (step.as_line() for step in finding.steps)
    return sentences


def _describe_server(server: Server, case: Case) -> observed_cluster.Server:
    member, own, state = server.member, server.response, case.cluster.state(server)
    report = follower_report(server, case.cluster.claim)
    contact_s = report.contact_s if report else None
    is_reported_down = server.failed_in_gossip or (
        report is not None and (contact_s is None or report.connected is False)
    )
    endpoint = server.api_address.partition("://")[2].partition("/")[0]  # a listed address may not be a valid URL
    return observed_cluster.Server(
        member.id or member.address,
        has_real_id=bool(member.id),
        name=member.name,
        address=member.address,
        endpoints=(endpoint,) if endpoint else (),
        voter=member.voter,
        leader=None if case.cluster.has_quorum is None else state is State.LEADER,
        up=None if state is State.UNKNOWN else state in _UP,
        assumption=Assumption.NO_RESPONSE if state is State.UNREACHABLE and not is_reported_down else "",
        sealed=True if state is State.SEALED else None,
        zone=member.zone,
        version=(own.version if own else "") or member.version,
        last_contact="" if contact_s is None else f"{contact_s:.3f}s",
    )

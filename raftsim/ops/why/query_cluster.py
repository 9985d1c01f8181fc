"""Describes a running cluster for `raftsim twin`, from the same diagnosis that `raftsim why` prints."""

from typing import Final

from raftsim.api_client.client import ApiError
from raftsim.ops.why.case import Case
from raftsim.ops.why.diagnosis import ACCESS_PROBLEMS, Diagnosis
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.gaps import missing_evidence
from raftsim.ops.why.probes import Readiness
from raftsim.ops.why.report import unreachable_error
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State, follower_report
from raftsim.ops.why.status_rules import statuses
from raftsim.ops.why.watch import watch
from raftsim.products import observed_cluster
from raftsim.products.observed_cluster import Assumption, Observed
from raftsim.products.servers import Servers

_ALARMS: Final = (Cause.QUOTA, Cause.ALARM)  # a model has a key for these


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
    reports = reversed(cluster.claim.reports if cluster.claim else [])
    return Observed(
        case.product.title,
        tuple(_describe_server(server, diagnosis) for server in cluster.members),
        may_be_split=_may_be_split(diagnosis),
        is_diagnosed=True,
        is_probed=bool(cluster.readiness) and not cluster.with_readiness([Readiness.UNCHECKED, Readiness.PENDING]),
        warnings=(
            *(finding.summary for finding in diagnosis.findings if finding.cause not in _ALARMS),
            *(step.as_line() for step in missing_evidence(diagnosis)),
        ),
        alarms=tuple(sorted({alarm.name for alarm in cluster.alarms})),
        autopilot=next((report.autopilot for _, report in reports if report.autopilot), None),
        status=next(iter(statuses(case)), None),
    )


def _explanation(diagnosis: Diagnosis) -> list[str]:
    sentences: list[str] = []
    for finding in diagnosis.findings:
        sentences += (finding.summary, *finding.evidence)
        sentences += (step.as_line() for step in finding.steps)
    return list(dict.fromkeys(sentences)) + [step.as_line() for step in missing_evidence(diagnosis)]


def _may_be_split(diagnosis: Diagnosis) -> bool:
    """Return whether servers outside the configuration may form a cluster. A member that does is treated as down."""
    cluster = diagnosis.case.cluster
    splits = (finding for finding in diagnosis.findings if finding.cause is Cause.SEVERAL_CLUSTERS)
    outsiders = {key for finding in splits for key in finding.servers} - {server.key for server in cluster.members}
    return bool(outsiders or cluster.strays) or cluster.may_be_split


def _is_in_doubt(server: Server, diagnosis: Diagnosis) -> bool:
    """Return whether the server has a risk or a problem. A problem that lists no servers can affect any of them."""
    problems = (finding for finding in diagnosis.findings if finding.cause not in (*ACCESS_PROBLEMS, *_ALARMS))
    has_problem = any(server.key in problem.servers or not problem.servers for problem in problems)
    return has_problem or server.key in diagnosis.case.cluster.risks


def _is_up(server: Server, diagnosis: Diagnosis) -> bool | None:
    """Return whether a plan can count on the server. Being in contact only counts if writes are known to commit."""
    cluster = diagnosis.case.cluster
    state = cluster.state(server)
    if _is_behind(server, diagnosis.case):
        return False
    if state is State.LEADERLESS:
        return True if cluster.has_quorum is False else None
    if state is State.FOLLOWER:
        # A model's leader is always up, so the followers stand in for any doubt about the leader.
        is_at_risk = any(member and _is_in_doubt(member, diagnosis) for member in (server, cluster.leader))
        return True if (diagnosis.writable or cluster.alarms) and not is_at_risk else None
    return None if state is State.UNKNOWN else state is State.LEADER


def _is_behind(server: Server, case: Case) -> bool:
    cluster = case.cluster
    blocks_writes = cluster.progress.commits is False and server in cluster.progress.awaited
    state = cluster.state(server)
    return state is State.LAGGING or (blocks_writes and state in (State.FOLLOWER, State.UNKNOWN))


def _describe_server(server: Server, diagnosis: Diagnosis) -> observed_cluster.Server:
    case = diagnosis.case
    member, own, state = server.member, server.response, case.cluster.state(server)
    report = follower_report(server, case.cluster.claim)
    contact_s = report.contact_s if report else None
    is_reported_down = server.failed_in_gossip or (
        report is not None and (contact_s is None or report.connected is False)
    )
    assumption = Assumption.NO_RESPONSE if state is State.UNREACHABLE and not is_reported_down else ""
    endpoint = server.api_address.partition("://")[2].partition("/")[0]  # a listed address may not be a valid URL
    return observed_cluster.Server(
        member.id or member.address,
        has_real_id=bool(member.id),
        name=member.name,
        address=member.address,
        endpoints=(endpoint,) if endpoint else (),
        voter=member.voter,
        leader=None if case.cluster.has_quorum is None else state is State.LEADER,
        up=_is_up(server, diagnosis),
        assumption=Assumption.BEHIND if _is_behind(server, case) else assumption,
        may_be_slow=server in case.cluster.bypassed,
        sealed=True if state is State.SEALED else None,
        zone=member.zone,
        version=(own.version if own else "") or member.version,
        last_contact="" if contact_s is None else f"{contact_s:.3f}s",
    )

"""Describes what a diagnosis couldn't verify, and which access would settle it."""

from collections.abc import Iterator

from raftsim.base.phrases import listed
from raftsim.ops.why.cluster_state import with_blocking_faults
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.findings import Step
from raftsim.ops.why.reliability import Risk
from raftsim.ops.why.server_state import State
from raftsim.products.observation import Reachability


def missing_evidence(diagnosis: Diagnosis) -> list[Step]:
    """Return a step for each missing fact. An unknown verdict always gets a step, unless a finding explains it."""
    gaps = (_unfinished_requests, _unverified_commits, _unverified_servers, _unverified_reliability)
    steps = [step for gap in gaps for step in gap(diagnosis)]
    if diagnosis.health is Health.UNKNOWN and diagnosis.seen_from and not (steps or diagnosis.findings):
        missing = "a leader with a quorum" if diagnosis.case.cluster.voters else "the voters"
        return [Step(f"The responses don't show {missing}. Check again with every server's address in -address")]
    return steps


def notes(diagnosis: Diagnosis) -> list[str]:
    """Return the limits of a verdict that more access wouldn't remove."""
    return [*_idle_note(diagnosis), *_version_note(diagnosis)]


def printed_notes(diagnosis: Diagnosis) -> list[str]:
    """Return the notes for the text output, which keeps a healthy raftsim cluster's verdict to one line."""
    return _version_note(diagnosis) if diagnosis.repair is not None else notes(diagnosis)


def _idle_note(diagnosis: Diagnosis) -> list[str]:
    is_idle = diagnosis.health is Health.HEALTHY and not diagnosis.case.cluster.progress.saw_commit
    return ["No commit was observed, but every member has the committed entries."] if is_idle else []


def _version_note(diagnosis: Diagnosis) -> list[str]:
    case = diagnosis.case
    versions = [seen.version for seen in case.cluster.observations]
    versions += [server.member.version for server in case.cluster.members]
    warning = case.product.untested_warning(versions)
    return [warning] if diagnosis.seen_from and warning else []


def _unfinished(diagnosis: Diagnosis) -> list[str]:
    return [seen.address for seen in diagnosis.observations if seen.reach is Reachability.UNKNOWN]


def _unfinished_requests(diagnosis: Diagnosis) -> Iterator[Step]:
    if addresses := _unfinished(diagnosis):
        yield Step(f"The requests to {listed(addresses)} didn't finish. This machine may be overloaded, so check again")


def _metrics_advice(diagnosis: Diagnosis, access: str) -> str:
    """Return `access`, unless the leader's metrics were read. They may then predate an election or a join."""
    leader = diagnosis.case.cluster.leader
    if not (leader and leader.direct_response and leader.direct_response.timings):
        return access
    return (
        "The latest metrics may be too old, so check again in 10 seconds."
        " If this persists, check that the leader's telemetry settings keep the Raft metrics and their labels"
    )


def _unverified_commits(diagnosis: Diagnosis) -> Iterator[Step]:
    cluster, access = diagnosis.case.cluster, diagnosis.case.repairs.log_access
    if not cluster.has_quorum or cluster.writable is not None:
        return
    if with_blocking_faults(cluster.servers, diagnosis.case.faults):
        yield Step("An injected fault may keep the servers from storing new entries")
    elif cluster.progress.last_index is None:
        yield Step(f"The end of the leader's log couldn't be read, so writes may be stuck. {access}")
    elif cluster.progress.commits and cluster.claim and cluster.claim.main_loop_active is None:
        advice = _metrics_advice(diagnosis, access)
        yield Step(f"No entry is waiting, but a leader whose disk hangs looks the same. {advice}")
    else:
        yield Step("Nothing shows that a quorum can store new entries. Try a write, and then check again")


def _unverified_servers(diagnosis: Diagnosis) -> Iterator[Step]:
    case, cluster = diagnosis.case, diagnosis.case.cluster
    unverified = cluster.in_state([State.UNKNOWN], cluster.members)
    silent = [
        server for server in unverified if not server.response and server.api_address not in _unfinished(diagnosis)
    ]
    responding = [server for server in unverified if server.response]
    if silent:
        yield Step(f"The state of {case.names(silent)} couldn't be verified. Pass every server's address to -address")
    if responding:
        has_indexes = all(cluster.progress.position(server)[0] is not None for server in responding)
        advice = "Check again" if has_indexes and cluster.progress.last_index is not None else case.repairs.log_access
        yield Step(f"The state of {case.names(responding)} couldn't be verified. {advice}")
    if cluster.may_be_split:
        yield Step("The gossip pool couldn't be read, so it may have other leaders. Use a token with node:read")


def _unverified_reliability(diagnosis: Diagnosis) -> Iterator[Step]:
    case = diagnosis.case
    if not diagnosis.writable:
        return
    if servers := case.cluster.with_risk(Risk.LISTENER_UNVERIFIED):
        yield Step(
            f"Replication works, but nothing shows that {case.names(servers)} can accept the new connections that an"
            " election needs. Check again from a machine that reaches every server's API or Raft port"
        )
    if servers := case.cluster.with_risk(Risk.GOSSIP_UNVERIFIED):
        yield Step(
            f"Gossip with {case.names(servers)} couldn't be verified, and autopilot removes servers whose gossip fails."
            " Pass every server's address to -address, allow /v1/metrics, and check again"
        )
    if servers := case.cluster.with_risk(Risk.LATENCY_UNVERIFIED):
        access = f"Pass the leader's address to -address, {case.repairs.timing_access}, and check again"
        yield Step(
            f"The leader's metrics are needed to show that {case.names(servers)} can respond in time for a quorum."
            f" {_metrics_advice(diagnosis, access)}"
        )
    if servers := case.cluster.with_risk(Risk.UNPROBED):
        yield Step(f"The leader hasn't finished probing {case.names(servers)}, so check again")
    if servers := case.cluster.with_risk(Risk.DISK_UNVERIFIED):
        yield Step(
            f"{case.names(servers)} recently responded late to the leader, which can indicate a slow disk."
            " Pass every server's address to -address"
        )

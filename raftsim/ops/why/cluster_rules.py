"""The rules about a cluster as a whole, and about this machine's access to it."""

from collections.abc import Iterator
from shlex import quote

from raftsim.base.phrases import listed
from raftsim.ops.why import repair_steps
from raftsim.ops.why.case import Case, keys_of
from raftsim.ops.why.evidence import own_view
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.reliability import Risk
from raftsim.ops.why.server_state import CANNOT_VOTE, WORKING, State
from raftsim.products.observation import Reachability, Source


def cluster_findings(case: Case) -> Iterator[Finding]:
    for rule in (
        _no_quorum,
        _no_leader,
        _probably_no_quorum,
        _unreachable_leader,
        _unidentified_leader,
        _failing_reads,
        _alarms,
        _strays,
        _failing_gossip,
        _missing_permission,
        _unusable_addresses,
    ):
        yield from rule(case)


def _no_quorum(case: Case) -> Iterator[Finding]:
    cluster = case.cluster
    if not cluster.lost_quorum:
        return
    unavailable = cluster.in_state(CANNOT_VOTE, cluster.voters)
    available = len(cluster.voters) - len(unavailable)
    missing = cluster.quorum - available
    if missing == 1:
        needed = case.names(unavailable, "or")
    else:
        needed = case.names(unavailable) if missing == len(unavailable) else f"{missing} of {case.names(unavailable)}"
    steps = [Step(f"To restore quorum, bring back {needed}")]
    # A firewall can make a running server look like it's down.
    is_firsthand = all(server.process or server.response for server in unavailable)
    intact = cluster.in_state([State.PAUSED, State.SEALED], unavailable)
    if len(intact) < missing:
        steps.append(repair_steps.recover_quorum(case))
    yield Finding(
        cause=Cause.NO_QUORUM,
        servers=keys_of(unavailable),
        summary=f"Writes are failing without {case.names(unavailable)}.",
        evidence=(f"At most {available} of the {len(cluster.voters)} voters can vote, and {cluster.quorum} must.",),
        confidence=Confidence.PROVEN if is_firsthand else Confidence.LIKELY,
        steps=tuple(steps),
    )


def _no_leader(case: Case) -> Iterator[Finding]:
    """Report running servers that have no leader. They aren't listed as affected, because they may be healthy."""
    cluster = case.cluster
    views = {
        case.name(server): server.response
        for server in cluster.in_state([State.LEADERLESS])
        if server.response and server.response.leader is not None
    }
    if not views or cluster.lost_quorum or (cluster.claim and cluster.has_quorum is None):
        return
    is_proven = cluster.has_quorum is False
    summary = "No leader has been elected." if is_proven else "No leader was found, but one may exist out of reach."
    evidence = [f"{name} reports {own_view(own, case)}." for name, own in sorted(views.items())]
    if lost := [server for server in cluster.in_state([State.UNKNOWN]) if server.failed_in_gossip]:
        evidence.append(f"The servers that responded have lost contact with {case.names(lost)}.")
    retry = Step("An election may be in progress, so check again with the addresses of all servers")
    yield Finding(
        cause=Cause.NO_LEADER,
        summary=summary,
        evidence=tuple(evidence),
        confidence=Confidence.PROVEN if is_proven else Confidence.SYMPTOM,
        steps=(retry, repair_steps.check_network("the servers"), repair_steps.inspect(case)),
    )


def _probably_no_quorum(case: Case) -> Iterator[Finding]:
    """Count the servers that were found if none of them lists the members. There may be more servers."""
    cluster = case.cluster
    unavailable = cluster.in_state(CANNOT_VOTE)
    total, quorum = len(cluster.servers), len(cluster.servers) // 2 + 1
    available = total - len(unavailable)
    is_given = all(server.observation and server.observation.source is Source.GIVEN for server in cluster.servers)
    has_response = any(server.response for server in cluster.servers)
    if cluster.members or cluster.claim or not (is_given and has_response) or total < 2 or available >= quorum:
        return
    yield Finding(
        cause=Cause.NO_LEADER,
        servers=keys_of(unavailable),
        summary=f"If these {total} servers are all the voters, quorum is lost and writes are failing.",
        evidence=(f"At most {available} of them can vote, and {quorum} must.", "None of them can list the members."),
        confidence=Confidence.SYMPTOM,
        steps=(Step(f"To restore quorum, bring back {quorum - available} of {case.names(unavailable)}"),),
    )


def _unreachable_leader(case: Case) -> Iterator[Finding]:
    leader = case.cluster.leader
    if leader and case.cluster.leader_unreachable:
        name = case.name(leader)
        yield Finding(
            cause=Cause.NETWORK,
            servers=(leader.key,),
            summary=f"{name} has a quorum, but the other servers can't forward requests to it.",
            evidence=("The other servers have its latest entries, but their requests to it are failing.",),
            confidence=Confidence.LIKELY,
            steps=(Step(f"Check that {leader.member.address} accepts connections from the other servers"),),
        )


def _unidentified_leader(case: Case) -> Iterator[Finding]:
    cluster = case.cluster
    if not (cluster.claim and cluster.leader_is_unidentified):
        return
    claimants = [server for server in cluster.servers if cluster.claim.is_by(server.member)]
    name = case.names(claimants) if claimants else "A server"
    yield Finding(
        cause=Cause.FOREIGN,
        servers=keys_of(claimants),
        summary=f"{name} acts as the leader, but rejects credentials that the other servers accept.",
        evidence=tuple(f"{seen.address} responded with {seen.denied}." for seen in cluster.claim.current),
        confidence=Confidence.LIKELY,
        steps=(Step("Check its log. If it lost its data and bootstrapped a new cluster, stop it"),),
    )


def _failing_reads(case: Case) -> Iterator[Finding]:
    """Report a leader that can't complete reads. Its followers can be the cause, so no server is listed."""
    claim = case.cluster.claim
    if claim and claim.failed_reads > 1 and case.cluster.has_quorum is None:
        yield Finding(
            cause=Cause.NO_LEADER,
            summary="A server reports that it's the leader, but linearizable reads through it are failing.",
            confidence=Confidence.SYMPTOM,
            steps=(Step("Check the servers' disks and the network between them"), repair_steps.inspect(case)),
        )


def _alarms(case: Case) -> Iterator[Finding]:
    repairs = case.repairs
    for name in sorted({alarm.name for alarm in case.cluster.alarms}):
        alarms = [alarm for alarm in case.cluster.alarms if alarm.name == name]
        is_quota = alarms[0].out_of_space
        steps = [Step("List the alarms", repairs.list_alarms)]
        if is_quota:
            condition = "no client needs old revisions"
            steps.append(Step("Compact the history", repairs.compact, destructive=True, condition=condition))
            for description, template in repairs.free_space:
                steps.append(Step(description, repair_steps.with_connected_addresses(template, case)))
        reason = "The database has exceeded its quota" if is_quota else "An alarm is active"
        ids = sorted({alarm.raised_by for alarm in alarms} - {""})
        yield Finding(
            cause=Cause.QUOTA if is_quota else Cause.ALARM,
            servers=tuple(ids),
            summary=f"{reason} ({name}), so the cluster rejects writes.",
            evidence=tuple(f"{case.name_of(id)} raised the alarm {name}." for id in ids),
            confidence=Confidence.PROVEN,
            steps=tuple(steps),
        )


def _strays(case: Case) -> Iterator[Finding]:
    for member in case.cluster.strays:
        name = member.name or member.address
        yield Finding(
            cause=Cause.NOT_A_MEMBER,
            servers=(member.id,),
            summary=f"{name} is a live server in the gossip pool, but isn't a member of the cluster.",
            evidence=(f"The Raft configuration doesn't list {member.address}.",),
            confidence=Confidence.SYMPTOM,
            steps=(Step(f"Add {name}'s API address to -address, to see whether it has formed a separate cluster"),),
        )


def _failing_gossip(case: Case) -> Iterator[Finding]:
    evidence_by_risk = {
        Risk.FAILED_IN_GOSSIP: "The gossip pool doesn't list it as alive.",
        Risk.RECEIVES_NO_GOSSIP: "Its latest metrics show that it sent gossip packets, but didn't receive any.",
    }
    for risk, evidence in evidence_by_risk.items():
        for server in case.cluster.with_risk(risk):
            name = case.name(server)
            yield Finding(
                cause=Cause.NETWORK,
                servers=(server.key,),
                summary=f"{name} takes part in Raft, but its gossip is failing, so autopilot may remove it.",
                evidence=(evidence,),
                confidence=Confidence.LIKELY,
                steps=(Step(f"Check that the other servers can reach {name}'s gossip port over both UDP and TCP"),),
            )


def _missing_permission(case: Case) -> Iterator[Finding]:
    """Report rejected requests if they're the reason that the voters or the leader are unknown."""
    cluster = case.cluster
    denied = [observation for observation in cluster.observations if observation.denied]
    if denied and not (cluster.voters and any(seen.leader is not None for seen in cluster.observations)):
        yield Finding(
            cause=Cause.PERMISSION,
            summary="The cluster rejected these credentials.",
            evidence=tuple(f"{observation.address} responded with {observation.denied}." for observation in denied),
            confidence=Confidence.PROVEN,
            steps=(Step(f"{case.repairs.permissions}, or pass -token"),),
        )


def _unusable_addresses(case: Case) -> Iterator[Finding]:
    for observation in case.cluster.observations:
        if observation.reach is Reachability.INVALID and observation.source is Source.GIVEN:
            advice = observation.hint.rstrip(".") or "Check that this is the API address of a server in the cluster"
            yield Finding(
                cause=Cause.UNREACHABLE,
                summary=f"{observation.error}.",
                confidence=Confidence.SYMPTOM,
                steps=(Step(advice),),
            )
        if observation.reach is Reachability.TLS and observation.source is Source.GIVEN:
            yield Finding(
                cause=Cause.TLS,
                summary=f"The TLS connection to {observation.address} failed.",
                evidence=tuple(filter(None, (observation.error, observation.hint))),
                confidence=Confidence.PROVEN,
                steps=(Step("Check the address's scheme, the CA certificate, and the client certificate"),),
            )


def membership_advice(case: Case) -> Iterator[Step]:
    """Suggest improvements to a membership that works as it is."""
    cluster = case.cluster
    yield from _shared_names(case)
    for server in cluster.in_state([State.FOLLOWER]):
        if server.member.voter is False and case.product.promote_by_id:
            command = case.product.promote_by_id.format(id=quote(server.member.id))
            yield Step(f"{case.name(server)} is a non-voter. To promote it, run", command)
    if len(cluster.voters) == len(cluster.members) == 2 and cluster.is_fully_verified:
        yield Step("To tolerate a failure, add a third voter, or bring back one that was removed")


def _shared_names(case: Case) -> Iterator[Step]:
    addresses: dict[str, list[str]] = {}
    for server in case.cluster.in_state([*WORKING, State.LEADERLESS, State.LAGGING, State.STALLED, State.DISCONNECTED]):
        addresses.setdefault(server.member.name, []).append(server.member.address or server.key)
    for name, shared in addresses.items():
        if name and len(shared) > 1:
            yield Step(
                f"Warning: the servers at {listed(sorted(shared))} share the name {name}, so commands can't tell them "
                "apart by name. Give each server a unique name"
            )

"""Finds the members that replicate now, but that the cluster may not be able to rely on after a failure.

Replication only uses the leader's existing connections. An election needs new ones, which a server that's out of file
descriptors can't accept. Autopilot removes a server whose gossip fails, however well it replicates. And a slow server
can have every entry, yet respond too late to elect or keep a leader.
"""

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import Final

from raftsim.ops.why.latency import latency_of
from raftsim.ops.why.leadership import Claim
from raftsim.ops.why.probes import NOT_READY, Readiness, readiness
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import WORKING, State, follower_report
from raftsim.products.observation import Observation, Reachability, Survey
from raftsim.products.observer import Observer

_MAY_GOSSIP: Final = (*WORKING, State.LAGGING, State.UNKNOWN)


class Risk(Enum):
    FAILED_IN_GOSSIP = auto()
    RECEIVES_NO_GOSSIP = auto()
    SLOW = auto()
    GOSSIP_UNVERIFIED = auto()
    LATENCY_UNVERIFIED = auto()
    LISTENER_UNVERIFIED = auto()
    DISK_UNVERIFIED = auto()
    UNPROBED = auto()


def find_risks(
    survey: Survey, servers: Sequence[Server], states: Mapping[str, State], claim: Claim | None, observer: Observer
) -> dict[str, Risk]:
    """Return the most serious risk of each working member that has one, by server key."""
    members = [server for server in servers if server.listed]
    if observer.has_detailed_status:
        working = (server for server in members if states[server.key] in WORKING)
        return {server.key: risk for server in working if (risk := _disk_risk(server, claim))}
    history = [seen for past in survey.rounds for seen in past.observations]
    needs_metrics = observer.gossip_fails_late and len(members) > 1
    sender_count = sum(states[server.key] in _MAY_GOSSIP for server in members)
    is_pool_verified = _is_pool_verified(history, expects_failures=sender_count < len(members))

    def risk_of(server: Server) -> Risk | None:
        report = follower_report(server, claim)
        gossip = server.direct_response.gossip if server.direct_response else None
        latency = latency_of(server, claim) if claim and observer.reports_timings and len(members) > 1 else None
        if observer.uses_gossip and (server.lost_by_cluster or (report and report.connected is False)):
            return Risk.FAILED_IN_GOSSIP
        # Silence only points to this server if another member could have sent it something.
        if needs_metrics and gossip and not gossip.received and sender_count > 1:
            return Risk.RECEIVES_NO_GOSSIP
        if latency and latency.problems:
            return Risk.SLOW
        if len(members) > 1 and not _accepts_connections(server, history):
            return Risk.LISTENER_UNVERIFIED
        if needs_metrics and not is_pool_verified and not (gossip and gossip.probe_succeeded):
            return Risk.GOSSIP_UNVERIFIED
        if latency and latency.heartbeat_s is None and states[server.key] is State.FOLLOWER:
            return Risk.LATENCY_UNVERIFIED
        return None

    return {server.key: risk for server in members if states[server.key] in WORKING and (risk := risk_of(server))}


def _disk_risk(server: Server, claim: Claim | None) -> Risk | None:
    """Return the risk that a raftsim server's own status shows, or else the one that the leader's status suggests."""
    sources = (server.response, claim.report if claim and claim.is_by(server.member) else None)
    if any(source.status["why"].get("slow_disk") for source in sources if source and source.status):
        return Risk.SLOW
    probed = readiness(server, claim)
    if probed in NOT_READY:
        return Risk.SLOW
    if probed is not Readiness.UNCHECKED:
        return Risk.UNPROBED if probed is Readiness.PENDING else None
    report = follower_report(server, claim)
    return Risk.DISK_UNVERIFIED if report and report.was_delayed and not server.response else None


def _accepts_connections(server: Server, history: Sequence[Observation]) -> bool:
    """Return whether the server handled a new connection. A load balancer can pick another server in each round."""
    responded_earlier = any(seen.id == server.member.id != "" for seen in history)
    return bool(server.response) or server.port is Reachability.OK or responded_earlier


def _is_pool_verified(history: Sequence[Observation], *, expects_failures: bool) -> bool:
    """Return whether the observed servers vouch for the others, which they probe and hear suspicions about."""
    activities = [seen.gossip for seen in history if seen.gossip]
    if expects_failures:
        return any(activity.received for activity in activities)
    return bool(activities) and all(activity.received and not activity.saw_failure for activity in activities)

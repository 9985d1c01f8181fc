"""Determines the state of each server from its evidence.

A follower counts only if it has been in contact with the leader since the survey started, and if it has the committed
entries. An open port or an old report isn't enough. A server's own account takes precedence over autopilot's, which can
lag in both directions.
"""

from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from raftsim.ops.why.leadership import Claim
from raftsim.ops.why.log_progress import LogProgress
from raftsim.ops.why.roster import Server
from raftsim.products.observation import FollowerReport, Observation, Reachability, Source
from raftsim.server.status_types import TransferStatus


class State(StrEnum):
    """The values are public."""

    LEADER = "leader"
    FOLLOWER = "follower"  # in contact with the leader, and caught up
    UNKNOWN = "unknown"
    LEADERLESS = "leaderless"  # running, in a cluster without a proven leader
    LAGGING = "lagging"
    STALLED = "stalled"  # connected to the leader, but not acknowledging entries
    DISCONNECTED = "disconnected"  # running, but not in contact with the leader
    MOVED = "moved"
    NOT_A_MEMBER = "not-a-member"
    WIPED = "wiped"
    UNINITIALIZED = "uninitialized"
    SEALED = "sealed"
    FOREIGN = "foreign"
    PAUSED = "paused"
    DOWN = "down"
    UNREACHABLE = "unreachable"


WORKING: Final = (State.LEADER, State.FOLLOWER)
CANNOT_VOTE: Final = (State.DOWN, State.PAUSED, State.SEALED, State.UNINITIALIZED, State.FOREIGN, State.NOT_A_MEMBER)
MISCONFIGURED: Final = (
    Reachability.TLS,
    Reachability.INVALID,
)  # something responded, so this says nothing against the server
# How a follower can appear during a transfer. A new server has no configuration until its first snapshot is complete.
_EXPLAINED_BY_TRANSFER: Final = (State.FOLLOWER, State.UNKNOWN, State.STALLED, State.UNINITIALIZED)
_MANY_HEARTBEATS: Final = 5  # with fewer, the leader may have been elected at the very end of the interval
_STATE_BY_REACH: Final = {Reachability.REFUSED: State.DOWN, Reachability.SILENT: State.PAUSED}
_STATE_BY_PROGRESS: Final = {True: State.FOLLOWER, False: State.LAGGING, None: State.UNKNOWN}


@dataclass(frozen=True, slots=True, kw_only=True)
class Context:
    """What's known about the cluster as a whole."""

    claim: Claim | None
    progress: LogProgress
    silence_s: float  # a working follower is never out of contact for this long
    knows_members: bool
    unnamed_until_started: bool  # the product lists a new member without a name until its first start
    is_leaderless: bool  # the servers that responded report that they have no leader
    reaches_members: bool  # this machine reaches a member directly, and not only through a load balancer or tunnel
    trusts_ports: bool  # this machine reaches Raft ports, so a refusal doesn't come from a firewall
    trusts_timeouts: bool  # it also reaches the leader's port, so a timeout is specific to one server
    has_hidden_leader: bool  # a server follows a leader that looks down or paused from this machine


def state_of(server: Server, context: Context) -> State:
    state = _apparent_state(server, context)
    return State.LAGGING if state in _EXPLAINED_BY_TRANSFER and transfer_to(server, context.claim) else state


def _apparent_state(server: Server, context: Context) -> State:
    if server.just_timed_out and not server.process:
        return State.UNKNOWN
    if server.response:
        return _state_of_responding(server, server.response, context)
    if server.listed:
        return _state_of_silent_member(server, context)
    reach = server.observation.reach if server.observation else Reachability.UNREACHABLE
    return State.UNKNOWN if reach in MISCONFIGURED else _STATE_BY_REACH.get(reach, State.UNREACHABLE)


def follower_report(server: Server, claim: Claim | None) -> FollowerReport | None:
    """Return the leader's current report on this server."""
    followers = claim.report.followers if claim and claim.report else ()
    return next((follower for follower in followers if follower.id == server.member.id), None)


def is_caught_up(server: Server, context: Context) -> bool | None:
    report = follower_report(server, context.claim)
    return context.progress.is_caught_up(server, report.index if report else None)


def transfer_to(server: Server, claim: Claim | None) -> TransferStatus | None:
    """Return the leader's transfer to this server. Other products don't report transfers."""
    status = claim.report.status if claim and claim.report else None
    transfers = status["why"].get("transfers", []) if status else []
    return next((transfer for transfer in transfers if transfer["id"] == server.member.id), None)


def misses_heartbeats(server: Server, claim: Claim | None) -> bool:
    """Return whether the leader's metrics show many Raft heartbeats to another server, but none to this one."""
    counts = next((seen.heartbeat_counts for seen in claim.current if seen.heartbeat_counts), {}) if claim else {}
    return counts.get(server.member.id) == 0 and max(counts.values()) >= _MANY_HEARTBEATS


def _state_of_responding(server: Server, own: Observation, context: Context) -> State:
    member, claim = server.member, context.claim
    if own.removed:
        return State.NOT_A_MEMBER
    if own.id and member.id and own.id != member.id:
        return State.WIPED
    if not own.initialized:
        return State.UNINITIALIZED
    if own.sealed:
        return State.SEALED
    if claim and claim.is_by(member):
        return State.LEADER
    if not server.listed and context.knows_members and (own.id or own.raft_address):
        return _state_of_outsider(own, claim)
    state = _replication_state(server, own, claim, context) if claim else State.LEADERLESS
    advertises_other_address = own.raft_address not in ("", member.address) and server.port is not Reachability.OK
    left_its_address = context.trusts_ports and server.port is Reachability.REFUSED
    if state is not State.FOLLOWER and server.listed and (advertises_other_address or left_its_address):
        return State.MOVED
    if state is State.FOLLOWER and claim and claim.report and _hides_its_members(own):
        return State.UNKNOWN  # it rejects a token that the leader accepts, so it may have another cluster's data
    return state


def _hides_its_members(own: Observation) -> bool:
    """Return whether the server only revealed its peers' addresses, which need no token."""
    return bool(own.denied and own.members) and not any(member.id for member in own.known_members)


def _state_of_outsider(own: Observation, claim: Claim | None) -> State:
    """Return the state of a running server that the configuration doesn't list."""
    if not own.id:
        return State.MOVED  # the leader accepts its heartbeats, so it's a member under another address
    if claim is None:
        lists_itself = any(member.id == own.id for member in own.members)
        return State.LEADERLESS if lists_itself else State.NOT_A_MEMBER
    return State.DISCONNECTED if _lost_the_leader(own, claim) else State.NOT_A_MEMBER


def _lost_the_leader(own: Observation, claim: Claim) -> bool:
    return any(not peer.alive and claim.keys & {peer.member.id, peer.member.address} for peer in own.neighbors)


def _replication_state(server: Server, own: Observation, claim: Claim, context: Context) -> State:
    """Return the state of a running server in a cluster that has a leader."""
    report = follower_report(server, claim)
    follows_another = own.leader is not None and own.leader not in claim.keys
    in_other_term = None not in (own.term, claim.term) and own.term != claim.term
    if follows_another or in_other_term or own.read_confirmed is False:
        is_stalled = report is not None and report.connected and not _reported_contact(server, claim, context)
        return State.STALLED if is_stalled and not follows_another else State.DISCONNECTED

    in_contact = _is_recent(own.leader_contact_s, own.at_s, context)
    has_raft_evidence = own.leader_contact_s is not None or (report is not None and report.index is not None)
    if own.leader_contact_s is None:
        in_contact = _is_recent(own.heartbeat_s, own.at_s, context)
    if own.leader_contact_s is None and own.heartbeat_s is None:
        in_contact = _reported_contact(server, claim, context)
    if in_contact is False:
        return State.STALLED if report and report.connected else State.DISCONNECTED
    if misses_heartbeats(server, claim):
        return State.DISCONNECTED
    if (
        not has_raft_evidence
        and context.trusts_timeouts
        and server.port in (Reachability.UNREACHABLE, Reachability.REFUSED)
    ):
        return State.DISCONNECTED
    if in_contact is None and _lost_the_leader(own, claim):
        return State.DISCONNECTED

    caught_up = is_caught_up(server, context)
    if caught_up is None:
        return State.UNKNOWN
    if not caught_up:
        return State.LAGGING
    # An etcd learner can't prove contact. It has no vote, so being caught up is enough.
    is_quiet_learner = server.member.voter is False and own.heartbeat_s is None and not report
    return State.FOLLOWER if in_contact or is_quiet_learner else State.UNKNOWN


def _state_of_silent_member(server: Server, context: Context) -> State:
    """Return the state of a member whose API didn't respond, or whose API address is unknown."""
    claim, process = context.claim, server.process
    if claim and claim.is_by(server.member):
        return State.LEADER
    if process and not process.running:
        return State.DOWN
    if process and process.paused:
        return State.PAUSED

    report = follower_report(server, claim)
    in_contact = _reported_contact(server, claim, context) if claim else None
    is_firsthand = report is not None and report.index is not None
    if server.foreign and not (in_contact and is_firsthand):
        return State.FOREIGN
    if claim and _has_raft_connection(server, claim) and server.port is not Reachability.SILENT:
        return State.LAGGING if is_caught_up(server, context) is False else State.UNKNOWN
    if context.trusts_ports and server.port in _STATE_BY_REACH and not (in_contact and is_firsthand):
        # If it keeps contacting the leader while nothing listens at its address, it's running somewhere else.
        return State.MOVED if in_contact and server.port is Reachability.REFUSED else _STATE_BY_REACH[server.port]
    if claim and in_contact:
        if misses_heartbeats(server, claim):
            return State.DISCONNECTED
        return _STATE_BY_PROGRESS[is_caught_up(server, context)]
    return _state_without_contact(server, context, in_contact=in_contact)


def _has_raft_connection(server: Server, claim: Claim) -> bool:
    """Return whether the working members are connected to the server, whatever happens to this machine's requests."""
    neighbors = (peer for seen in claim.current for peer in seen.neighbors if peer.over_raft)
    return {peer.alive for peer in neighbors if peer.member.id == server.member.id} == {True}


def _state_without_contact(server: Server, context: Context, *, in_contact: bool | None) -> State:
    """Return the state of a silent member that isn't known to be in contact with the leader."""
    report = follower_report(server, context.claim)
    # A firewall may block an address that the user didn't give, so the cluster has to confirm a failure there.
    is_lost = server.failed_in_gossip and server.lost_by_cluster
    is_missed = (server.failed_in_gossip or context.is_leaderless) and server.port is not Reachability.UNREACHABLE
    is_confirmed = context.reaches_members and (in_contact is False or is_lost or is_missed)
    meaningful_sources = (Source.GIVEN, Source.LISTED) if is_confirmed else (Source.GIVEN,)
    api = server.observation if server.observation and server.observation.source in meaningful_sources else None
    if api and api.reach in _STATE_BY_REACH and server.port is not Reachability.OK:
        return _STATE_BY_REACH[api.reach]
    if in_contact is False:
        if report and report.connected:
            return State.STALLED
        return State.DISCONNECTED if server.port is Reachability.OK or server.process else State.UNREACHABLE
    if server.port is Reachability.OK:
        return State.UNKNOWN
    # A timeout looks the same as a firewall, and a server that has lost the others may itself be isolated.
    api_failed = api is not None and api.source is Source.GIVEN and api.reach not in MISCONFIGURED
    never_started = context.unnamed_until_started and server.member.id and not server.member.name
    return State.UNREACHABLE if api_failed or is_lost or never_started else State.UNKNOWN


def _is_recent(contact_s: float | None, at_s: float, context: Context) -> bool | None:
    """Return True for contact since the survey started, False after a long silence, and None if it's too early."""
    if contact_s is None:
        return None
    if contact_s > context.silence_s:
        return False
    return True if contact_s <= at_s else None


def _reported_contact(server: Server, claim: Claim, context: Context) -> bool | None:
    """Return whether the leader's reports show contact with this server, or None if they don't show either way."""
    current = follower_report(server, claim)
    if current is None:
        return None
    at_s, report = claim.reports[-1]
    if current.contact_s is None or current.connected is False:
        return False
    if not report.age_s:
        return _is_recent(current.contact_s, at_s, context)
    if current.contact_s > context.silence_s:
        return False

    # Nomad's autopilot repeats a silent server's last response, so only a value that changes shows contact.
    def contacts(earlier_report: tuple[FollowerReport, ...]) -> dict[str, float | None]:
        return {follower.id: follower.contact_s for follower in earlier_report}

    now = contacts(report.followers)
    earlier = [(then_s, contacts(old.followers)) for then_s, old in claim.reports[:-1]]
    earlier = [(then_s, old) for then_s, old in earlier if current.id in old]
    recent = [old for then_s, old in earlier if at_s - then_s <= 2 * report.age_s] or [old for _, old in earlier[-1:]]
    if any(old[current.id] != current.contact_s for old in recent):
        return True if current.contact_s + report.age_s <= at_s else None
    others_changed = any(old != now for old in recent)
    return False if others_changed else None

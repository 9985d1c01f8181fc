"""Decides whether a membership request waits, is refused, or makes changes. These functions are pure.

The leader plans a request again for as long as it waits (membership_requests.py). The protocol then checks the changes,
and confirms the new quorum.

Invariants:

- An address that several members have only selects one that's unreachable.
- A new server only replaces a member that's unreachable.
- A leader only gives up its vote if a majority of its successors can reach each other.
- A requested removal only lets a process return on its own if that process was unreachable, or if the request came from
  an earlier process of the same server.
"""

from dataclasses import dataclass, replace
from typing import Final

from raftsim.base.address_spelling import stored_spelling
from raftsim.raft.config import Change, Config, ConfigError, Removal, Server, enter_joint
from raftsim.raft.errors import NO_REPLY_YET, UNCONFIRMED
from raftsim.raft.roles import REMOVE
from raftsim.server import requests
from raftsim.server.change_wait import ChangeWait
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.follower_links import Link, LinkEvidence
from raftsim.server.member_records import MemberRecord
from raftsim.server.membership_planner import LOST_DISK, REPLACED, REQUESTED, Records, plan_join
from raftsim.server.requests import OK, REFUSED, ChangeMembership, Join, Outcome, RemovePeer
from raftsim.server.server_health import count_connected

MembershipRequest = RemovePeer | ChangeMembership | Join

# The causes of a refusal.
SHARED_ADDRESS: Final = "shared address"
STILL_RUNNING: Final = "still running"
BROKEN_LINK: Final = "broken link"


@dataclass(frozen=True, slots=True)
class Evidence:
    """What the leader knows at `now`, when its configuration is committed."""

    leader: str
    config: Config
    records: Records
    links: LinkEvidence
    now: float
    confirms_changes: bool
    protects_quorum: bool = True


@dataclass(frozen=True, slots=True)
class Wait:
    """The request needs more evidence. Later changes may overtake it unless it `keeps_place`."""

    keeps_place: bool
    links_to_probe: tuple[Link, ...] = ()


@dataclass(frozen=True, slots=True)
class Refuse:
    """The request is unsafe, because of the members in `ids`."""

    cause: str
    ids: tuple[str, ...]
    address: str = ""


def plan_request(
    request: MembershipRequest, wait: ChangeWait, evidence: Evidence
) -> Wait | Refuse | list[Change] | Outcome:
    """Return what to do about a request now. An Outcome means that the configuration leaves nothing to change."""
    ambiguity = _check_addresses(wait, evidence)
    if ambiguity is not None:
        return ambiguity
    changes = membership_changes(evidence.config, evidence.records, request)
    if isinstance(changes, Outcome):
        return changes
    return (
        _check_replaced_are_gone(changes, wait, evidence)
        or _check_successors(changes, wait, evidence)
        or _with_removal_records(changes, wait, evidence)
    )


def plan_retry(request: MembershipRequest, wait: ChangeWait, reason: str, now: float) -> Wait | None:
    """Return how a request waits after the protocol rejected its changes for `reason`, or None if that's final."""
    if reason == UNCONFIRMED:
        return Wait(keeps_place=True)
    is_automatic = isinstance(request, ChangeMembership) and bool(request.rule)  # Autopilot retries those itself.
    if reason == NO_REPLY_YET and now < wait.until and not is_automatic:
        return Wait(keeps_place=False)
    return None


# The checks


def _check_addresses(wait: ChangeWait, evidence: Evidence) -> Wait | Refuse | None:
    """Keep an address from selecting the wrong member.

    An address selects the oldest member that has it. If that one is running, another may have been meant. A member that
    has just failed still looks alive, so the change waits until that member responds or is found to be down.
    """
    waits = False
    for address, ids in wait.candidates.items():
        if ids != _members_at(evidence.config, address):
            return Refuse(SHARED_ADDRESS, ids, address)
        oldest = evidence.records[ids[0]]
        if _has_responded(oldest, wait) or (not oldest.is_unreachable and evidence.now >= wait.until):
            return Refuse(SHARED_ADDRESS, ids, address)
        waits |= not oldest.is_unreachable
    return Wait(keeps_place=False) if waits else None


def _check_replaced_are_gone(changes: list[Change], wait: ChangeWait, evidence: Evidence) -> Wait | Refuse | None:
    """Keep a delayed request from an address's earlier user from removing the member that runs there now."""
    config = evidence.config
    # The protocol rejects the removal of the last voter.
    for id in [change.id for change in changes if change.cause == REPLACED and config.voters != (change.id,)]:
        record = evidence.records[id]
        if record.is_unreachable:
            continue
        if _has_responded(record, wait) or evidence.now >= wait.until:
            return Refuse(STILL_RUNNING, (id,), config.address(id) or "")
        return Wait(keeps_place=False)
    return None


def _check_successors(changes: list[Change], wait: ChangeWait, evidence: Evidence) -> Wait | Refuse | None:
    """Keep the leader's vote unless the remaining voters can reach each other to elect a new leader."""
    try:
        voters = enter_joint(evidence.config, changes).voters
    except ConfigError:
        return None  # The protocol rejects this change, as it does one without enough usable voters.
    usable = [id for id in voters if id in evidence.records and evidence.records[id].can_vote]
    if evidence.leader in voters or len(usable) <= len(voters) // 2 or not evidence.confirms_changes:
        return None
    probed_from = min(wait.probed_from, evidence.now)
    broken = evidence.links.broken(usable, proof_since=probed_from)
    if count_connected(usable, broken) > len(voters) // 2:
        return None
    if evidence.now - probed_from > SILENCE_S:
        return Refuse(BROKEN_LINK, broken[0])
    return Wait(keeps_place=True, links_to_probe=tuple(broken))


def _with_removal_records(changes: list[Change], wait: ChangeWait, evidence: Evidence) -> Wait | list[Change]:
    """Return `changes` with what the log should record about each removal.

    A requested removal keeps the member's process out, unless it's paused or isolated. That takes a while to detect, so
    a model of a product that starts every removal at once goes by what the leader already knows.
    """
    dismissed = [evidence.records[change.id] for change in changes if change.cause == REQUESTED]
    dismissed = [record for record in dismissed if not _has_restarted_since_leaving(record, wait)]
    kept_out = {record.id: record.join_id for record in dismissed if _has_responded(record, wait)}
    unclear = [record for record in dismissed if record.id not in kept_out and not record.is_unreachable]
    if not evidence.protects_quorum:
        kept_out |= {record.id: record.join_id for record in unclear}
    elif any(record.join_id for record in unclear):
        return Wait(keeps_place=True)
    return [
        replace(change, join_id=kept_out.get(change.id, "")) if change.cause == REQUESTED else change
        for change in changes
    ]


def _has_restarted_since_leaving(record: MemberRecord, wait: ChangeWait) -> bool:
    """Return whether an earlier process of this member asked for the removal, which says nothing about this one."""
    forwarder = wait.forwarder
    return forwarder is not None and forwarder.id == record.id and forwarder.join_id not in ("", record.join_id)


def _has_responded(record: MemberRecord, wait: ChangeWait) -> bool:
    """Return whether a member is known to have been running while the request waited."""
    return record.reached_round >= wait.first_round


# What a request refers to


def shared_addresses(config: Config, request: MembershipRequest) -> dict[str, tuple[str, ...]]:
    """Return each address by which `request` selects a member and that several members have, with their IDs."""
    addresses: list[str] = []
    if isinstance(request, ChangeMembership):
        addresses = [address for _, id, address in request.changes if not id]
    elif isinstance(request, RemovePeer) and request.address:
        addresses = [request.address]
    members = {address: _members_at(config, address) for address in addresses}
    return {address: ids for address, ids in members.items() if len(ids) > 1}


def _members_at(config: Config, address: str) -> tuple[str, ...]:
    stored = _as_stored(config, address)
    return tuple(server.id for server in config.servers if server.address == stored)


def _as_stored(config: Config, address: str) -> str:
    """Return an address, or an ID that may be one, as `config` spells it."""
    return stored_spelling(address, [server.address for server in config.servers])


def find_member(config: Config, request: RemovePeer | requests.TransferLeadership) -> Server | Outcome:
    """Return the member with the ID or address in `request`, or a "not found" outcome."""
    id = request.id and _as_stored(config, request.id)
    address = request.address and _as_stored(config, request.address)
    server = next((member for member in config.servers if id == member.id or address == member.address), None)
    if server is not None:
        return server
    selector = {"id": request.id} if request.id is not None else {"address": request.address}
    return Outcome(REFUSED, reason=requests.NOT_FOUND, detail=selector)


def membership_changes(config: Config, records: Records, request: MembershipRequest) -> list[Change] | Outcome:
    """Return the changes that `request` makes to `config`, or its outcome if there's nothing to change.

    A server can be identified by address instead of ID.
    """
    if isinstance(request, Join):
        planned = plan_join(config, records, request)
        if isinstance(planned, Removal):
            return requests.refused_as_removed(planned.index)
        return planned or Outcome(OK)
    if isinstance(request, RemovePeer):
        change = removal(config, request)
        return change if isinstance(change, Outcome) else [change]
    with_ids = []
    for op, typed_id, typed_address in request.changes:
        id, address = _as_stored(config, typed_id), _as_stored(config, typed_address)
        if not id:
            id = next((server.id for server in config.servers if server.address == address), "")
            if not id:
                return Outcome(REFUSED, reason=requests.NOT_FOUND, detail={"address": address})
        cause = (request.rule or REQUESTED) if op == REMOVE and id in records else ""
        with_ids.append(Change(op, id, address, returning=request.rule == LOST_DISK, cause=cause))
    return with_ids


def removal(config: Config, request: RemovePeer) -> Change | Outcome:
    server = find_member(config, request)
    if isinstance(server, Outcome):
        return server
    if config.voters == (server.id,):
        remaining = [[other.id, other.address] for other in config.servers if other.id != server.id]
        return Outcome(REFUSED, reason=requests.LAST_VOTER, detail=remaining)
    return Change(REMOVE, server.id, cause=REQUESTED)

"""Decides every membership change that an operator didn't spell out. These functions are pure.

The rules are listed under "Automatic changes" in docs/reference/operations.md. The leader carries them out one at a
time (autopilot.py and membership_requests.py), as ordinary changes that the protocol checks again.

Invariants:

- A member is only removed if no member can reach it.
- The voters only change if a majority of the new voters keep up with the log.
- Dead voters aren't removed while there are more of them than a cluster of that size tolerates (B65).
- A process that an operator removed doesn't return at its own request.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from raftsim.base.address_spelling import normalized
from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.config import Change, Config, Removal
from raftsim.raft.roles import LEARNER, MOVE, REMOVE, VOTER
from raftsim.server.member_records import MemberRecord
from raftsim.server.requests import Join
from raftsim.server.server_health import describe_trouble

# The rules. The log stores a rule's name as the cause of a removal.
MOVED: Final = "moved"
LOST_DISK: Final = "lost disk"
CAUGHT_UP: Final = "caught up"
LEFT: Final = "left"
STABLE: Final = "stable"
DEAD: Final = "dead"
REPLACED: Final = "replaced"
REQUESTED: Final = "requested"  # the cause of a removal that an operator or the server itself asked for

AUTOPILOT_RULES: Final = (STABLE, DEAD)
_PRIORITIES: Final = (MOVED, LOST_DISK, CAUGHT_UP, LEFT, STABLE, DEAD)

Records = Mapping[str, MemberRecord]


@dataclass(frozen=True, slots=True)
class Policy:
    """The settings that the rules depend on.

    A demotion waits for `lost_disk_grace_s`, because the server may be a founder that's waiting for confirmation.
    """

    autopilot: AutopilotConfig
    lost_disk_grace_s: float
    permanent_non_voters: tuple[str, ...] = ()


@dataclass(slots=True)
class PlannedChange:
    """A change that one of the rules calls for.

    `reason` explains why the change is planned, in a clause that refers to the server as "it". `held_back` explains why
    the change has to wait, and is "" if the change can start. `address` is only set for a move.
    """

    id: str
    op: str
    reason: str
    held_back: str
    rule: str = ""
    address: str = ""


def plan_changes(config: Config, records: Records, policy: Policy) -> list[PlannedChange]:
    """Return the changes that the members need, most urgent first. Each one assumes that it's the next change."""
    changes = [change for record in records.values() for change in _changes_for(record, config, records, policy)]
    for change in changes:
        change.held_back = change.held_back or _quorum_blocker(change, config, records)
    return sorted(changes, key=lambda change: (_PRIORITIES.index(change.rule), change.id in config.voters))


def plan_join(config: Config, records: Records, join: Join) -> list[Change] | Removal:
    """Return the changes for a join, or the removal because of which it's refused.

    A new server replaces any member with the same address, because that member must have lost its data, including its
    ID. The caller must wait until that member is unreachable. A member that moves never replaces another member,
    because the other one may come back at a new address, for example after being rescheduled.
    """
    current_address = config.address(join.id)
    if current_address is not None:
        return [] if current_address == join.address else [Change(MOVE, join.id, join.address)]
    removal = config.removal(join.id)
    if removal is not None and _is_kept_out(join, removal):
        return removal
    replaced = [
        Change(REMOVE, server.id, cause=REPLACED)
        for server in config.servers
        if normalized(server.address) == normalized(join.address) and records[server.id].moved_to is None
    ]
    return [*replaced, Change(LEARNER, join.id, join.address)]


def _is_kept_out(join: Join, removal: Removal) -> bool:
    if not join.join_id:  # An operator is asking.
        return False
    if join.removal is None:  # A member has found the server through its own join list.
        return removal.cause == REQUESTED
    # Citing the removal proves that the server's request isn't a delayed one.
    return join.join_id == removal.join_id or join.removal != removal.index


def _changes_for(record: MemberRecord, config: Config, records: Records, policy: Policy) -> Iterator[PlannedChange]:
    id = record.id
    if record.moved_to is not None:
        yield PlannedChange(id, MOVE, "it has a new address", "", MOVED, record.moved_to)
    # Moving a vote to a new disk takes two changes, like replacing a server, so that the majorities overlap (B44).
    if record.lost_disk_s is not None and record.lost_disk_s > policy.lost_disk_grace_s:
        yield PlannedChange(id, LEARNER, "it has lost its data", "", LOST_DISK)
    if record.is_leaving and record.is_unreachable:
        yield PlannedChange(id, REMOVE, "it has left", "", LEFT)
    if record.is_dead:
        reason = describe_trouble(record.trouble)
        yield PlannedChange(id, REMOVE, reason, _removal_blocker(id, config, records, policy.autopilot), DEAD)
    elif id in config.returning:
        if record.has_caught_up:
            yield PlannedChange(id, VOTER, "it has caught up", "", CAUGHT_UP)
    elif id in config.learners and _may_promote(record, policy):
        reason = f"it has been healthy for {record.stable_s:.1f} s"
        yield PlannedChange(id, VOTER, reason, _promotion_blocker(record, policy.autopilot), STABLE)


def _may_promote(record: MemberRecord, policy: Policy) -> bool:
    if record.info is None:  # a server whose name is unknown could be any of the permanent non-voters
        return not policy.permanent_non_voters
    return record.info.name.rpartition(".")[0] not in policy.permanent_non_voters


def _promotion_blocker(record: MemberRecord, autopilot: AutopilotConfig) -> str:
    required_s = autopilot.server_stabilization_time_ns / 1e9
    if not record.is_healthy:
        return describe_trouble(record.trouble)
    if record.stable_s < required_s:
        return f"it has been healthy for {record.stable_s:.1f} s, but ServerStabilizationTime is {required_s:g} s"
    return ""


def _removal_blocker(id: str, config: Config, records: Records, autopilot: AutopilotConfig) -> str:
    """Return why a dead server must remain a member, or "" if it can be removed."""
    is_voter = id in config.voters
    remaining = (len(config.voters) if is_voter else len(config.servers)) - 1
    if not autopilot.cleanup_dead_servers:
        return "CleanupDeadServers is false"
    if remaining < autopilot.min_quorum:
        return f"MinQuorum is {autopilot.min_quorum}, but only {remaining} would remain"
    return _quorum_at_risk([records[voter] for voter in config.voters]) if is_voter else ""


def _quorum_at_risk(voters: list[MemberRecord]) -> str:
    """Return why removing a dead voter would endanger the quorum, or "" if it's safe."""
    tolerated = (len(voters) - 1) // 2
    remaining = len(voters) - 1
    dead = sum(1 for voter in voters if voter.is_dead)
    healthy = sum(1 for voter in voters if voter.is_healthy)
    if dead > tolerated:
        return f"{dead}/{len(voters)} voters are dead, but at most {tolerated} can be removed"
    if healthy <= remaining // 2:
        return f"only {healthy}/{remaining} remaining voters would be healthy, which isn't a majority"
    return ""


def _quorum_blocker(change: PlannedChange, config: Config, records: Records) -> str:
    """Return why the configuration after `change` would have no quorum, or "" if it would have one."""
    voters = set(config.voters)
    if change.op == VOTER:
        voters.add(change.id)
    elif change.op != MOVE:
        voters.discard(change.id)
    usable = sum(1 for id in voters if records[id].can_vote)
    if usable <= len(voters) // 2:
        return f"only {usable}/{len(voters)} of the resulting voters keep up with the log, which isn't a majority"
    return ""

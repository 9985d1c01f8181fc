"""Decides how a history regains a leader. `raftsim why` prints this plan, and `raftsim cluster recover` carries it out.

A timeout is no evidence that a quorum is lost for good, because a server may only be slow or unable to start. So a
recovery is only forced if the disks show that no server could win an election, even if all of them were running.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from raftsim.ops.why.repair.histories import History, candidates
from raftsim.ops.why.repair.inventory import Replica
from raftsim.server.membership_planner import REQUESTED


@dataclass(frozen=True, slots=True)
class Announcement:
    """`moved` must contact `listener`, which only knows its old address."""

    moved: Replica
    listener: Replica


@dataclass(frozen=True, slots=True)
class QuorumPlan:
    """Run the `needed` servers, make the announcements, and wait for a leader. Then start the other wanted servers."""

    wanted: Sequence[Replica]  # the servers that should end up running in this cluster
    needed: Sequence[Replica]  # the servers that have its data or may have it, or that its first election waits for
    announcements: Sequence[Announcement]
    is_forced: bool  # whether the known disks are too few, so that only peers.json can restore the quorum
    survivor: Replica  # the server to recover from in that case


def plan_quorum(replicas: Sequence[Replica], kept: History, others: Sequence[History]) -> QuorumPlan:
    wanted = [replica for replica in replicas if _belongs(replica, kept, others)]
    unknown = [replica for replica in wanted if replica.is_unknown]
    holders = _needed_holders(kept, wanted, has_unknown_disks=bool(unknown))
    awaited = [] if kept.has_had_leader else [replica for replica in wanted if replica.is_empty]
    return QuorumPlan(
        wanted=wanted,
        needed=[replica for replica in replicas if replica in (*holders, *unknown, *awaited)],
        announcements=list(_announcements(kept, holders)),
        is_forced=not kept.can_elect,
        survivor=kept.holders[0],
    )


def _belongs(replica: Replica, kept: History, others: Sequence[History]) -> bool:
    if kept.member(replica):
        return True
    if replica.process and replica.process.was_removed:
        return False
    # A recovery forgets the removals, but the servers that it left behind don't.
    lineage = (kept, *filter(kept.supersedes, others))
    if any(history.log.removals.get(replica.id) == REQUESTED for history in lineage):
        return False
    return replica.is_given or bool(replica.status) or bool(replica.process and replica.process.running)


def _needed_holders(kept: History, wanted: Sequence[Replica], *, has_unknown_disks: bool) -> Sequence[Replica]:
    """The newest configuration may be uncommitted, so an election can need the servers that it removed."""
    holders = [replica for replica in wanted if replica in kept.holders]
    if kept.leader or candidates(holders):
        return holders
    winner = next(iter(candidates(kept.holders)), None)
    if winner and winner.log:
        ids = {winner.id, *(member.id for member in winner.log.members)}
        return [replica for replica in kept.holders if replica in holders or replica.id in ids]
    return kept.holders if has_unknown_disks else holders


def _announcements(kept: History, holders: Sequence[Replica]) -> Iterator[Announcement]:
    """An announcement can add its listener back, so a removed server only gets one if the election needs it."""
    members = [replica for replica in holders if kept.member(replica)]
    electors = members if kept.leader or candidates(members) else holders
    for replica in holders:
        member = kept.member(replica)
        if member and member.address != replica.address:
            listeners = [kept.contact] if kept.leader and replica is not kept.contact else electors
            yield from (Announcement(replica, listener) for listener in listeners if listener is not replica)

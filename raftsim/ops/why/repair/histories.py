"""Compares the servers' logs, to choose the history to keep and to decide whether it can elect a leader."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from raftsim.local_cluster.electability import Elector, electable
from raftsim.ops.why.case import Case
from raftsim.ops.why.repair.inventory import Replica
from raftsim.ops.why.status_rules import leader_status
from raftsim.products.observation import LogSummary, Member, Origin, PendingPeers
from raftsim.products.raftsim.log_summary import summarize_status
from raftsim.server.membership_planner import REQUESTED


@dataclass(frozen=True, slots=True, eq=False)
class History:
    """`holders` have this history's data, newest first. `log` is the leader's, or else the newest one."""

    holders: Sequence[Replica]
    log: LogSummary
    leader: str | None = None  # the ID of a server that acts as the leader

    @property
    def has_had_leader(self) -> bool:
        return self.leader is not None or self.log.last_term > 0

    @property
    def can_elect(self) -> bool:
        return self.leader is not None or bool(candidates(self.holders))

    def may_regain_leader(self, replicas: Sequence[Replica]) -> bool:
        """Return whether it has no leader now, but could elect one once its servers and links are back."""
        return not self.leader and (self.can_elect or any(one.is_unknown and self.member(one) for one in replicas))

    @property
    def contact(self) -> Replica:
        """The best server to send requests to."""

        def suitability(holder: Replica) -> tuple[bool, ...]:
            follows = bool(holder.status and holder.status["leader"])
            return holder.id == self.leader, self.member(holder) is not None, follows, holder.status is not None

        return max(self.holders, key=suitability)

    @property
    def backup_name(self) -> str:
        return f"history-{self.log.history_id}.snap"

    def member(self, replica: Replica) -> Member | None:
        return next((member for member in self.log.members if member.id == replica.id), None)

    def supersedes(self, other: History) -> bool:
        return self.log.cluster_id == other.log.cluster_id and self.log.recoveries > other.log.recoveries

    @property
    def origin(self) -> Origin | None:
        origins = (holder.log.origin for holder in self.holders if holder.log and holder.log.origin)
        return min(origins, key=lambda origin: origin.term, default=None)

    def awaits(self, peers: PendingPeers) -> bool:
        """Return whether the file repeats the recovery that started this history, on a server that it left behind."""
        is_left_behind = self.origin is not None and self.origin.history_id == peers.history_id
        return is_left_behind and set(peers.addresses) == {member.address for member in self.log.members}

    def extends(self, other: History) -> bool:
        """Return whether this history seems to have all of the other's writes, and more.

        Log positions are only comparable if one history was recovered from the other, or both from one cluster.
        """
        (term, index), (other_term, other_index) = self.log.last_write, other.log.last_write
        if term < other_term or index <= other_index:
            return False
        if self._may_descend_from(other):
            return True
        both_recovered = self.log.cluster_id == other.log.cluster_id and self.log.recoveries > 0
        if other.origin is None or not (both_recovered or other._may_descend_from(self)):
            return False
        # A recovery is only given up if it shows no write or deliberate removal since. Compaction can hide a write.
        return other_term <= other.origin.term and REQUESTED not in other.log.removals.values()

    def replaces(self, other: History) -> bool:
        """Return whether giving up the other history follows from the logs, or from the operator's own recovery."""
        own, theirs = self.log.last_write, other.log.last_write
        if theirs == (0, 0) or (own == theirs and self.supersedes(other)):
            return True
        if self._may_diverge_from(other):
            return False
        return self.extends(other) or (self.supersedes(other) and own > theirs and not self.log.is_write_compacted)

    def _may_diverge_from(self, other: History) -> bool:
        """Return whether both this recovery and the history that it left behind may have accepted writes since.

        A recovery raises the term, so its first write looks later than any of the other's, whenever they were made.
        """
        if not self.supersedes(other):
            return False
        if self.origin is None:
            return other.can_elect
        term, other_term = self.log.last_write[0], other.log.last_write[0]
        return term > self.origin.term and (other.can_elect or other_term > self.origin.term)

    def _may_descend_from(self, other: History) -> bool:
        """A server only records its last recovery, so it can't rule out any history from before the previous one."""
        if self.origin is None or not self.supersedes(other):
            return False
        return self.origin.history_id == other.log.history_id or self.log.recoveries > other.log.recoveries + 1


def find_histories(replicas: Sequence[Replica], cases: Sequence[Case]) -> list[History]:
    """Return the histories, starting with the one to keep."""
    logs = sorted(((one, one.log) for one in replicas if one.log), key=lambda pair: _rank(*pair), reverse=True)
    by_id: dict[str, History] = {}
    for replica, log in logs:
        history = by_id.get(log.history_id, History((), log))
        by_id[log.history_id] = replace(history, holders=(*history.holders, replica))
    for case in cases:
        status, claim = leader_status(case), case.cluster.claim
        if status and claim and case.cluster.has_quorum is not False and (id := claim.current[0].cluster_id) in by_id:
            # A forwarded status has no IDs for its cluster and history.
            log = replace(summarize_status(status), history_id=id, cluster_id=by_id[id].log.cluster_id)
            by_id[id] = replace(by_id[id], log=log, leader=status["id"])
    histories = list(by_id.values())
    return sorted(histories, key=lambda history: _worth(history, histories, replicas), reverse=True)


def _rank(replica: Replica, log: LogSummary) -> tuple[tuple[int, int], bool, bool]:
    """Among equal logs, prefer a voter's and then a member's, because a recovery makes that server a voter."""
    listings = [member for member in log.members if member.id == replica.id]
    return log.end, any(member.voter for member in listings), bool(listings)


def _worth(history: History, histories: Sequence[History], replicas: Sequence[Replica]) -> tuple[int, ...]:
    """Rank a history. A leader alone doesn't count, because one wiped server can bootstrap an empty cluster."""
    # A member that's only down probably still has the data.
    absent = [one for one in replicas if one.is_unknown and (one.is_given or one.process) and history.member(one)]
    size = len(history.holders) + len(absent)
    is_behind = any(other.extends(history) for other in histories)
    is_leftover = not history.can_elect and any(len(other.holders) > size for other in histories)
    is_abandoned = any(other.supersedes(history) for other in histories)
    # A recovery continues the data of the servers that it left behind.
    size += sum(len(other.holders) for other in histories if history.supersedes(other))
    log = history.log
    may_have_data = history.has_had_leader, log.last_write != (0, 0)
    return *may_have_data, not is_behind, not is_leftover, not is_abandoned, size, log.last_index, len(log.members)


def candidates(holders: Sequence[Replica]) -> list[Replica]:
    """Return those of a history's servers that would win an election among them."""
    ids = electable([Elector(one.id, one.log.end, one.log.incarnation, one.log.quorums) for one in holders if one.log])
    return [holder for holder in holders if holder.id in ids]

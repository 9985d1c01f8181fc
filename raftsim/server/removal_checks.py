"""The evidence that a removal waits for, in addition to the protocol's confirmation of the new quorum."""

from __future__ import annotations

from dataclasses import replace

from raftsim.raft.config import Change, ConfigError, enter_joint
from raftsim.raft.errors import LAGGING, NO_REPLY_YET, UNCONFIRMED, Rejected
from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.member_records import MemberRecord
from raftsim.server.membership_planner import REPLACED, REQUESTED, Records
from raftsim.server.pending_requests import Job
from raftsim.server.reachability import Reachability
from raftsim.server.rolling_upgrades import UpgradeGate
from raftsim.server.server_health import count_connected


class RemovalChecks:
    def __init__(self, raft: Raft, reachability: Reachability, gate: UpgradeGate) -> None:
        self._raft = raft
        self._reachability = reachability
        self._gate = gate

    def prepare(self, job: Job, changes: list[Change], records: Records, now: float) -> list[Change]:
        """Return `changes` with what the log should record about each removal. Raises Rejected, like the protocol."""
        self._check_replaced_are_gone(job, changes, records)
        self._check_successors(job, changes, records, now)
        return self._with_removal_records(job, changes, records, now)

    def _check_successors(self, job: Job, changes: list[Change], records: Records, now: float) -> None:
        """Keep this leader's vote unless the remaining voters can reach each other to elect a new leader."""
        raft = self._raft
        try:
            voters = enter_joint(raft.config, changes).voters
        except ConfigError:
            return  # The protocol rejects this change, as it does one without enough usable voters.
        usable = [id for id in voters if id in records and records[id].can_vote]
        if raft.id in voters or len(usable) <= len(voters) // 2 or not raft.settings.confirm_changes:
            return
        probed_from = min(job.probed_from, now)
        unconfirmed = self._reachability.links.evidence(usable, now).broken(usable, probed_from)
        if count_connected(usable, unconfirmed) > len(voters) // 2:
            return
        first, second = unconfirmed[0]
        reason = LAGGING if now - probed_from > SILENCE_S else UNCONFIRMED
        if reason == UNCONFIRMED:
            job.probed_from = probed_from
            self._reachability.probe_links(unconfirmed, job.probed_from, now)
            raft.request_round(job.first_round[1], now)
        raise Rejected(reason, f"{first} can't reach {second}, so the remaining voters may be unable to elect a leader")

    def _check_replaced_are_gone(self, job: Job, changes: list[Change], records: Records) -> None:
        """Keep a delayed request from an address's earlier user from removing the member that runs there now."""
        config = self._raft.config
        for change in changes:
            # The protocol rejects the removal of the last voter.
            if change.cause == REPLACED and config.voters != (change.id,) and not records[change.id].is_unreachable:
                reason = LAGGING if has_responded(records[change.id], job) else NO_REPLY_YET
                raise Rejected(reason, f"{change.id} is still running at {config.address(change.id)}")

    def _with_removal_records(self, job: Job, changes: list[Change], records: Records, now: float) -> list[Change]:
        if not self._gate.allows_removal_records([change.id for change in changes if change.cause == REQUESTED]):
            return [replace(change, cause="") for change in changes]
        return [
            replace(change, join_id=self._process_to_exclude(job, records[change.id], now))
            if change.cause == REQUESTED
            else change
            for change in changes
        ]

    def _process_to_exclude(self, job: Job, record: MemberRecord, now: float) -> str:
        """Return the join ID of the process that a requested removal keeps out, or "" if it may return.

        A process that's paused or isolated may return. That takes a while to detect, so the removal waits.
        """
        if not record.join_id or has_responded(record, job):
            return record.join_id
        if record.is_unreachable:
            return ""
        self._raft.request_round(job.first_round[1], now)
        raise Rejected(UNCONFIRMED, record.id)


def has_responded(record: MemberRecord, job: Job) -> bool:
    """Return whether a member is known to have been running while the job waited."""
    return record.reached_round >= job.first_round[1]

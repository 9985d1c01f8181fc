"""Carries out the planner's changes on the leader (membership_planner.py), and reports the members' health.

A change starts only after the previous one has finished. The `autopilot` setting only controls AUTOPILOT_RULES, which
are Nomad's rules for promoting stable servers and removing dead ones.

This code runs inside the turns that heartbeats already trigger, so it adds no events to the runs of clusters that don't
need it.
"""

from functools import partial
from math import inf
from typing import Final

from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER, VOTER
from raftsim.server.member_records import MemberRecord, MemberRecords
from raftsim.server.membership_planner import AUTOPILOT_RULES, PlannedChange, Policy, Records, plan_changes
from raftsim.server.node_settings import NodeSettings
from raftsim.server.ports import Clock, Observer
from raftsim.server.requests import OK, ChangeMembership, Outcome, SubmitIf, rollback_of
from raftsim.server.server_health import describe_trouble, failure_tolerance
from raftsim.server.status_types import AutopilotStatus, ServerHealthStatus
from raftsim.trace.events import AUTOPILOT_CHANGE

CHECK_INTERVAL_S: Final = 2.0  # interval between checks of AUTOPILOT_RULES, as in Nomad


class Autopilot:
    """Requests the planned changes. `submit` sends a request to the local node.

    `observe` receives an AUTOPILOT_CHANGE event for each completed change under AUTOPILOT_RULES.
    """

    def __init__(
        self,
        raft: Raft,
        machine: WithAutopilot,
        clock: Clock,
        records: MemberRecords,
        settings: NodeSettings,
        submit: SubmitIf,
        observe: Observer,
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._clock = clock
        self._records = records
        self._settings = settings
        self._submit = submit
        self._observe = observe
        self._term = -1  # the term in which the state below was collected
        self._next_check = -inf
        self._next_disk_check = -inf
        self._planned: list[PlannedChange] = []
        self._in_progress: PlannedChange | None = None

    def tick(self, now: float) -> None:
        """Run a check if one is due. Call this in every turn while the server is a ready leader."""
        raft = self._raft
        if self._term != raft.term:
            self._term = raft.term
            self._in_progress = None
            self._next_check = -inf
        if now >= self._next_check:
            self._next_check = now + CHECK_INTERVAL_S
            self._planned = self._plan(self._records.sample(now))
            self._start_first(self._planned, all_rules=self._settings.autopilot)
        elif now >= self._next_disk_check:
            self._next_disk_check = now + raft.settings.heartbeat_interval_s
            # A vote is missing until a lost disk has been replaced, so that doesn't wait for the next check.
            if raft.config.returning or any(progress.lost_disk for progress in raft.progress.values()):
                self.check_early(now)

    def check_early(self, now: float) -> None:
        """Start a change that doesn't have to wait for the next check, if this server is the leader."""
        if self._raft.open_to_change:
            self._start_first(self._plan(self._records.current(now)), all_rules=False)

    def _plan(self, records: Records) -> list[PlannedChange]:
        raft = self._raft
        policy = Policy(self._machine.config, raft.settings.election_timeout_max_s, self._settings.permanent_non_voters)
        return plan_changes(raft.config, records, policy)

    def _start_first(self, changes: list[PlannedChange], *, all_rules: bool) -> None:
        """Request the first change that isn't held back and that the protocol doesn't reject immediately."""
        for change in changes:
            if self._in_progress is not None or not self._raft.open_to_change:
                return
            if not change.held_back and (all_rules or change.rule not in AUTOPILOT_RULES):
                self._in_progress = change
                request = _request_for(change)
                is_justified = partial(self._is_justified, request, self._raft.config_index, self._machine.config)
                self._submit(request, partial(self._on_outcome, change), is_justified)

    def _is_justified(self, request: ChangeMembership, config_index: int, config: AutopilotConfig) -> bool:
        """Return whether a waiting change, which was planned under these two configurations, may still be proposed.

        The health of the remaining voters isn't checked again, because the protocol confirms the new quorum itself.
        """
        if self._raft.config_index != config_index or self._machine.config != config:
            return False
        return any(_request_for(change) == request for change in self._plan(self._records.current(self._clock.now())))

    def _on_outcome(self, change: PlannedChange, outcome: Outcome) -> None:
        if rollback_of(outcome) is not None:
            change.held_back = "the change didn't reach a quorum and was rolled back"
        elif outcome.kind != OK:
            change.held_back = str(outcome.detail or outcome.reason)
        elif change.rule in AUTOPILOT_RULES:
            self._observe(AUTOPILOT_CHANGE, change)
        if self._in_progress is change:
            self._in_progress = None

    def view(self) -> AutopilotStatus | None:
        """Return the autopilot status, or None if this server isn't the leader.

        The planned changes come from the most recent check.
        """
        raft = self._raft
        if raft.role != LEADER:
            return None
        now = self._clock.now()
        records = list(self._records.current(now).values()) if raft.ready else []
        healthy = [record.id for record in records if record.is_healthy]
        voters = sorted((record for record in records if record.id in raft.config.voters), key=self._trust_rank)
        planned = self._planned if self._term == raft.term else []
        configs = [config for _, config in raft.configs]
        return {
            "acts": self._settings.autopilot,
            "healthy": bool(records) and len(healthy) == len(records),
            "failure_tolerance": failure_tolerance(configs, healthy, self._records.links(now).broken(healthy)),
            "voters": [record.id for record in voters],
            "servers": [self._server_status(record) for record in records],
            "wishes": [
                {"id": change.id, "does": "promote" if change.op == VOTER else "remove", "held_back": change.held_back}
                for change in planned
                if change.rule in AUTOPILOT_RULES
            ],
        }

    def _trust_rank(self, record: MemberRecord) -> tuple[bool, bool, int, str]:
        """Return a sort key: the leader first, then healthy servers, then those that have been stable the longest."""
        return record.id != self._raft.id, not record.is_healthy, record.stable_since_ns, record.id

    def _server_status(self, record: MemberRecord) -> ServerHealthStatus:
        raft = self._raft
        return {
            "id": record.id,
            "address": raft.config.address(record.id) or "",
            "name": record.info.name if record.info else None,
            "leader": record.id == raft.id,
            "voter": record.id in raft.config.voters,
            "alive": not record.is_dead,
            "healthy": record.is_healthy,
            "trouble": describe_trouble(record.trouble),
            "last_contact_s": record.contact_s,
            "last_term": raft.log.term_at(record.last_index) or 0,
            "last_index": record.last_index,
            "stable_since_ns": record.stable_since_ns,
        }


def _request_for(change: PlannedChange) -> ChangeMembership:
    return ChangeMembership(((change.op, change.id, change.address),), change.rule)

"""Nomad's autopilot, in which the leader promotes stable servers to voters and removes dead servers.

Each step is an ordinary membership change that an operator could also request. A step starts only after the previous
one has finished.

Invariants:

- Autopilot never removes a voter if the healthy voters wouldn't form a majority afterward, or while more voters are
  dead than a cluster of that size tolerates (B65).
- A server is promoted only if it passes the protocol's own catch-up check.
- A new leader starts with no health history.

Autopilot runs inside the turns that heartbeats already trigger, so it adds no events to the runs of clusters that don't
use it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot
from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER, REMOVE, VOTER
from raftsim.server.failure_detector import RETURN_S
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.ports import Clock, Observer
from raftsim.server.requests import OK, ChangeMembership, Outcome, SubmitIf, rollback_of
from raftsim.server.server_health import Health, failure_tolerance, health
from raftsim.server.status_types import AutopilotStatus, ServerHealthStatus
from raftsim.trace.events import AUTOPILOT_CHANGE

CHECK_INTERVAL_S: Final = 2.0  # interval between checks, as in Nomad


class Autopilot:
    """Tracks server health on the leader and requests promotions and removals.

    `submit` sends a request to the local node. `seen` maps addresses to all the servers that this server has ever seen.
    `observe` receives an AUTOPILOT_CHANGE event for each completed change.
    """

    def __init__(
        self,
        raft: Raft,
        machine: WithAutopilot,
        clock: Clock,
        seen: Mapping[str, PeerInfo],
        is_returning: Callable[[str, float], bool],
        settings: NodeSettings,
        submit: SubmitIf,
        observe: Observer,
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._clock = clock
        self._seen = seen
        self._is_returning = is_returning
        self._settings = settings
        self._submit = submit
        self._observe = observe
        self._term = -1  # the term in which the state below was collected
        self._check_logs_from = 0.0  # server logs aren't checked before this time (see `new_leader` in `health`)
        self._next_check = 0.0
        self._servers: dict[str, Health] = {}  # by ID, in configuration order
        self._planned: list[PlannedChange] = []
        self._in_progress: PlannedChange | None = None

    def tick(self, now: float) -> None:
        """Run a check if one is due.

        Call this in every turn while the server is a ready leader. Heartbeats trigger turns often enough.
        """
        if self._term != self._raft.term:
            self._reset()
            self._check_logs_from = now + self._machine.config.last_contact_threshold_ns / 1e9
        elif now < self._next_check:
            return
        was_suspended = self._next_check > 0 and now > self._next_check + self._settings.dead_after_s / 2
        self._next_check = now + CHECK_INTERVAL_S
        if was_suspended:
            return  # This process was suspended and received nothing, so the other servers may still be alive.
        config = self._machine.config
        self._servers = self._check_health(config, now)
        changes = plan_changes(self._raft.config, config, self._servers, now)
        self._planned = [change for change in changes if change.op != VOTER or self._may_promote(change.id)]
        self._spare_returning_servers(now)
        if self._settings.autopilot and self._in_progress is None and self._raft.open_to_change:
            self._start_next_change()

    def _spare_returning_servers(self, now: float) -> None:
        """Don't remove a server that has just announced its return.

        It would receive its own removal, and so it wouldn't rejoin, as if an operator had removed it. The wait is
        limited, because a voter that can't receive entries endangers the quorum.
        """
        for change in self._planned:
            if change.op == REMOVE and not change.held_back and self._is_expected_back(self._servers[change.id], now):
                change.held_back = "it has just announced its return"

    def _is_expected_back(self, server: Health, now: float) -> bool:
        return server.contact_s < self._settings.dead_after_s + RETURN_S and self._is_returning(server.id, now)

    def _may_promote(self, id: str) -> bool:
        info = self._seen.get(self._raft.config.address(id) or "")
        if info is None or info.id != id:  # a server whose name is unknown could be any of the permanent non-voters
            return not self._settings.permanent_non_voters
        return info.name.rpartition(".")[0] not in self._settings.permanent_non_voters

    def _reset(self) -> None:
        self._term = self._raft.term
        self._servers = {}
        self._planned = []
        self._in_progress = None
        self._next_check = 0.0

    def _check_health(self, config: AutopilotConfig, now: float) -> dict[str, Health]:
        """Return the current health of every member, carrying over timestamps from the last check in this term."""
        healths = {}
        checked_this_term = self._term == self._raft.term
        dead_after_s = self._settings.dead_after_s
        new_leader = not checked_this_term or now < self._check_logs_from
        for id in self._raft.config.members():
            current = health(self._raft, id, config, dead_after_s, now, new_leader=new_leader)
            previous = self._servers.get(id) if checked_this_term else None
            if previous is None or bool(previous.trouble) != bool(current.trouble):
                current.since = now
                current.since_ns = self._clock.wall_ns()
            else:
                current.since = previous.since
                current.since_ns = previous.since_ns
            healths[id] = current
        return healths

    def _start_next_change(self) -> None:
        """Request the first planned change that isn't blocked and that the protocol doesn't reject immediately."""
        for change in self._planned:
            if not change.held_back:
                self._in_progress = change
                request = ChangeMembership(((change.op, change.id, ""),))
                is_justified = partial(self._is_justified, change, self._raft.config_index, self._machine.config)
                self._submit(request, partial(self._on_outcome, change), is_justified)
            if self._in_progress is not None:
                return

    def _is_justified(self, change: PlannedChange, config_index: int, config: AutopilotConfig) -> bool:
        """Return whether a waiting change, which was planned under these two configurations, may still be proposed.

        The health of the remaining voters isn't checked again, because the protocol confirms the new quorum itself.
        """
        if self._raft.config_index != config_index or self._machine.config != config:
            return False
        if change.op != REMOVE:
            return True
        now = self._clock.now()
        server = health(self._raft, change.id, config, self._settings.dead_after_s, now)
        return not server.alive and not self._is_expected_back(server, now)

    def _on_outcome(self, change: PlannedChange, outcome: Outcome) -> None:
        if outcome.kind == OK:
            self._observe(AUTOPILOT_CHANGE, change)
        elif rollback_of(outcome) is not None:
            change.held_back = "the change didn't reach a quorum and was rolled back"
        else:
            change.held_back = str(outcome.detail or outcome.reason)
        if self._in_progress is change:
            self._in_progress = None

    def view(self) -> AutopilotStatus | None:
        """Return the autopilot status, or None if this server isn't the leader.

        The planned changes come from the most recent check.
        """
        if self._raft.role != LEADER:
            return None
        servers = list(self._check_health(self._machine.config, self._clock.now()).values()) if self._raft.ready else []
        voters = sorted((server for server in servers if server.voter), key=self._trust_rank)
        planned = self._planned if self._term == self._raft.term else []
        return {
            "acts": self._settings.autopilot,
            "healthy": bool(servers) and not any(server.trouble for server in servers),
            "failure_tolerance": failure_tolerance(servers),
            "voters": [server.id for server in voters],
            "servers": [self._server_status(server) for server in servers],
            "wishes": [
                {"id": change.id, "does": "promote" if change.op == VOTER else "remove", "held_back": change.held_back}
                for change in planned
            ],
        }

    def _trust_rank(self, server: Health) -> tuple[bool, bool, int, str]:
        """Return a sort key: the leader first, then healthy servers, then those that have been stable the longest."""
        return server.id != self._raft.id, bool(server.trouble), server.since_ns, server.id

    def _server_status(self, server: Health) -> ServerHealthStatus:
        address = self._raft.config.address(server.id) or ""
        return {
            "id": server.id,
            "address": address,
            "name": self._seen[address].name if address in self._seen else None,
            "leader": server.id == self._raft.id,
            "voter": server.voter,
            "alive": server.alive,
            "healthy": not server.trouble,
            "trouble": server.trouble,
            "last_contact_s": server.contact_s,
            "last_term": server.last_term,
            "last_index": server.last_index,
            "stable_since_ns": server.since_ns,
        }


@dataclass(slots=True)
class PlannedChange:
    """A planned membership change, which either promotes a server (VOTER) or removes it (REMOVE).

    `reason` explains why the change is planned, in a clause that refers to the server as "it". `held_back` explains why
    the change has to wait, and is "" if the change can start.
    """

    id: str
    op: str
    reason: str
    held_back: str


def plan_changes(
    members: Config, config: AutopilotConfig, servers: Mapping[str, Health], now: float
) -> list[PlannedChange]:
    """Return the planned changes in order: promote live servers, remove dead non-voters, then remove dead voters."""
    learners = [server for server in servers.values() if server.id in members.learners]
    dead = [server for server in learners if not server.alive]
    dead += [server for server in servers.values() if server.voter and not server.alive]
    # Skip servers that lost their disk. The protocol promotes them itself once they have caught up.
    promotable = [server for server in learners if server.alive and server.id not in members.returning]
    promotions = [
        PlannedChange(
            server.id,
            VOTER,
            f"it has been healthy for {now - server.since:.1f} s",
            _promotion_blocker(server, config, now),
        )
        for server in promotable
    ]
    removals = [
        PlannedChange(server.id, REMOVE, server.trouble, _removal_blocker(server, config, servers)) for server in dead
    ]
    return promotions + removals


def _promotion_blocker(server: Health, config: AutopilotConfig, now: float) -> str:
    required_s = config.server_stabilization_time_ns / 1e9
    healthy_s = now - server.since
    if server.trouble:
        return server.trouble
    if healthy_s < required_s:
        return f"it has been healthy for {healthy_s:.1f} s, but ServerStabilizationTime is {required_s:g} s"
    return ""


def _removal_blocker(server: Health, config: AutopilotConfig, servers: Mapping[str, Health]) -> str:
    """Return why a dead server must remain a member, or "" if it can be removed."""
    voters = [other for other in servers.values() if other.voter]
    remaining = len(voters if server.voter else servers) - 1
    if not config.cleanup_dead_servers:
        return "CleanupDeadServers is false"
    if remaining < config.min_quorum:
        return f"MinQuorum is {config.min_quorum}, but only {remaining} would remain"
    return _quorum_at_risk(voters) if server.voter else ""


def _quorum_at_risk(voters: list[Health]) -> str:
    """Return why removing a dead voter would endanger the quorum, or "" if it's safe."""
    tolerated = (len(voters) - 1) // 2
    remaining = len(voters) - 1
    dead = sum(1 for voter in voters if not voter.alive)
    healthy = sum(1 for voter in voters if not voter.trouble)
    if dead > tolerated:
        return f"{dead}/{len(voters)} voters are dead, but at most {tolerated} can be removed"
    if healthy <= remaining // 2:
        return f"only {healthy}/{remaining} remaining voters would be healthy, which isn't a majority"
    return ""

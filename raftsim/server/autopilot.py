"""Nomad's autopilot: the leader promotes stable servers to voters and removes dead ones.

Each step is one ordinary membership change, as an operator could request it, and the next step waits for its end.
Invariants: the autopilot removes no server if the healthy voters would then be no majority, and none while more voters
are dead than a cluster of that size tolerates (B65). A new voter must have caught up by the protocol's rule. A new
leader starts its observations from zero.

The autopilot runs within turns that heartbeats cause, so it adds no events to the runs of clusters that do not use it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig, WithAutopilot, set_command
from raftsim.raft.change_ops import REMOVE, VOTER
from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.ports import Clock, Observer
from raftsim.server.requests import OK, Ask, ChangeMembership, Command, Outcome, rollback_of
from raftsim.server.server_health import Health, health, tolerance
from raftsim.server.status_types import AutopilotStatus, ServerHealthStatus
from raftsim.trace.events import AUTOPILOT_CHANGE

EVERY_S: Final = 2.0  # between two checks, as in Nomad


class Autopilot:
    """`ask` sends a request to this server's own node; `seen`: all servers it ever met, by address.

    `observe` gets an AUTOPILOT_CHANGE event for each change that was made.
    """

    def __init__(
        self,
        raft: Raft,
        machine: WithAutopilot,
        clock: Clock,
        seen: Mapping[str, PeerInfo],
        settings: NodeSettings,
        ask: Ask,
        observe: Observer,
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._clock = clock
        self._seen = seen
        self._settings = settings
        self._ask = ask
        self._observe = observe
        self._term = -1  # of the observations below
        self._judges_from = 0.0  # when the logs of the servers count: see `new_leader` of `health`
        self._next = 0.0
        self._servers: dict[str, Health] = {}  # by id, in the order of the configuration
        self._wishes: list[Wish] = []
        self._doing: Wish | None = None

    def tick(self, now: float) -> None:
        """Call in every turn of a leader that is ready: its heartbeats bring turns often enough."""
        if self._term != self._raft.term:
            self._forget()
            self._judges_from = now + self._machine.config.last_contact_threshold_ns / 1e9
            self._tell_first()
        elif now < self._next:
            return
        slept = self._next > 0 and now > self._next + self._settings.dead_after_s / 2
        self._next = now + EVERY_S
        if slept:
            return  # this process was suspended and received nothing: the other servers may well be alive
        config = self._machine.config
        self._servers = self._healths(config, now)
        self._wishes = wishes(self._raft.config, config, self._servers, now)
        if self._settings.autopilot and self._doing is None and self._raft.open_to_change:
            self._act()

    def _forget(self) -> None:
        self._term = self._raft.term
        self._servers = {}
        self._wishes = []
        self._doing = None
        self._next = 0.0

    def _tell_first(self) -> None:
        """While the autopilot has its default configuration, write the cluster's initial one."""
        first = self._settings.first_autopilot
        if self._machine.config == AUTOPILOT.default and first != AUTOPILOT.default:
            self._ask(Command(set_command(first, AUTOPILOT.default.modify_index)), lambda _: None)

    def _healths(self, config: AutopilotConfig, now: float) -> dict[str, Health]:
        """The health of all members now. Their times follow from the last check in this term."""
        healths = {}
        checked = self._term == self._raft.term
        dead_after_s = self._settings.dead_after_s
        new_leader = not checked or now < self._judges_from
        for id in self._raft.config.members():
            new = health(self._raft, id, config, dead_after_s, now, new_leader=new_leader)
            old = self._servers.get(id) if checked else None
            if old is None or bool(old.trouble) != bool(new.trouble):
                new.since = now
                new.since_ns = self._clock.wall_ns()
            else:
                new.since = old.since
                new.since_ns = old.since_ns
            healths[id] = new
        return healths

    def _act(self) -> None:
        """Request the first change that may begin and that the protocol does not refuse at once."""
        for wish in self._wishes:
            if not wish.held_back:
                self._doing = wish
                self._ask(ChangeMembership(((wish.op, wish.id, ""),)), partial(self._done, wish))
            if self._doing is not None:
                return

    def _done(self, wish: Wish, outcome: Outcome) -> None:
        if outcome.kind == OK:
            self._observe(AUTOPILOT_CHANGE, wish)
        elif rollback_of(outcome) is not None:
            wish.held_back = "the change had no quorum and was rolled back"
        else:
            wish.held_back = str(outcome.detail or outcome.reason)
        if self._doing is wish:
            self._doing = None

    def view(self) -> AutopilotStatus | None:
        """Return the autopilot's status, or None except on the leader. The wishes are from the last check."""
        if self._raft.role != LEADER:
            return None
        servers = list(self._healths(self._machine.config, self._clock.now()).values()) if self._raft.ready else []
        voters = sorted((server for server in servers if server.voter), key=self._trust_rank)
        current_wishes = self._wishes if self._term == self._raft.term else []
        return {
            "acts": self._settings.autopilot,
            "healthy": bool(servers) and not any(server.trouble for server in servers),
            "failure_tolerance": tolerance(servers),
            "voters": [server.id for server in voters],
            "servers": [self._server(server) for server in servers],
            "wishes": [
                {"id": wish.id, "does": "promote" if wish.op == VOTER else "remove", "held_back": wish.held_back}
                for wish in current_wishes
            ],
        }

    def _trust_rank(self, server: Health) -> tuple[bool, bool, int, str]:
        """Return a sort key: the leader first, then healthy servers, then those that have been stable the longest."""
        return server.id != self._raft.id, bool(server.trouble), server.since_ns, server.id

    def _server(self, server: Health) -> ServerHealthStatus:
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
class Wish:
    """An intended change: make the server a VOTER, or REMOVE it.

    `reason`: why it is intended, a sentence about "it". `held_back`: why it must wait; "": it may begin.
    """

    id: str
    op: str
    reason: str
    held_back: str


def wishes(members: Config, config: AutopilotConfig, servers: Mapping[str, Health], now: float) -> list[Wish]:
    """Intended changes in order: promotions of live servers, removals of dead non-voters, removals of dead voters."""
    learners = [server for server in servers.values() if server.id in members.learners]
    dead = [server for server in learners if not server.alive]
    dead += [server for server in servers.values() if server.voter and not server.alive]
    # The protocol itself promotes a server that lost its disk and has caught up again.
    waiting = [server for server in learners if server.alive and server.id not in members.returning]
    promotions = [
        Wish(server.id, VOTER, f"it has been healthy for {now - server.since:.1f} s", _not_stable(server, config, now))
        for server in waiting
    ]
    removals = [Wish(server.id, REMOVE, server.trouble, _still_needed(server, config, servers)) for server in dead]
    return promotions + removals


def _not_stable(server: Health, config: AutopilotConfig, now: float) -> str:
    wanted_s = config.server_stabilization_time_ns / 1e9
    healthy_s = now - server.since
    if server.trouble:
        return server.trouble
    if healthy_s < wanted_s:
        return f"it has been healthy for {healthy_s:.1f} s, and ServerStabilizationTime is {wanted_s:g} s"
    return ""


def _still_needed(server: Health, config: AutopilotConfig, servers: Mapping[str, Health]) -> str:
    """Why a dead server must stay a member, "" if it may be removed."""
    voters = [other for other in servers.values() if other.voter]
    rest = len(voters if server.voter else servers) - 1
    if not config.cleanup_dead_servers:
        return "CleanupDeadServers is false"
    if rest < config.min_quorum:
        return f"MinQuorum is {config.min_quorum}, and {rest} would remain"
    return _quorum_at_risk(voters) if server.voter else ""


def _quorum_at_risk(voters: list[Health]) -> str:
    """Why no dead voter may be removed, "" if one may."""
    bearable = (len(voters) - 1) // 2
    rest = len(voters) - 1
    dead = sum(1 for voter in voters if not voter.alive)
    healthy = sum(1 for voter in voters if not voter.trouble)
    if dead > bearable:
        return f"{dead} of {len(voters)} voters are dead, and no more than {bearable} may be removed"
    if healthy <= rest // 2:
        return f"of the {rest} voters that would remain {healthy} are healthy, which is no majority"
    return ""

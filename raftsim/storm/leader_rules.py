"""When a leader must step down, and what evidence it needs before it confirms a read or changes the voters."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from math import inf
from typing import Final

from raftsim.raft.messages import Append, AppendReply, Install, InstallReply, TimeoutNow
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.sim.world import World
from raftsim.storm.change_history import ChangeHistory
from raftsim.storm.cluster_queries import has_quorum
from raftsim.storm.rules import ROUNDING_S, Rules
from raftsim.trace.events import CONFIG, DELIVER, OUTCOME, READ, REQUEST, ROLE, SEND, Event

LEADER_RULES: Final = "leader rules"
_GRACE_HEARTBEATS: Final = 2  # A leader only considers stepping down when a heartbeat is due.


class _Term:
    """What a term's leader and its followers have heard from each other. The dictionaries are keyed by follower ID."""

    def __init__(self) -> None:
        self.reached: dict[str, float] = {}  # in true time
        self.promised_until: dict[str, float] = {}  # by the follower's clock
        self.replied: dict[str, float] = {}  # by the leader's clock
        self.configured = 0.0  # the election or the last membership change, by the leader's clock
        self.checked = -inf
        self.sent_timeout_now = False


@dataclass(frozen=True)
class _Read:
    time: float
    term: int
    config_index: int
    leased: list[str]  # the followers that couldn't have voted for another server when the read arrived


class LeaderRules(Rules):
    def __init__(self, world: World, changes: ChangeHistory) -> None:
        super().__init__(world, LEADER_RULES)
        self._changes = changes
        self._terms: defaultdict[int, _Term] = defaultdict(_Term)
        self._reads: dict[tuple[str, int], _Read] = {}  # by server and request number
        world.listeners[ROLE].append(self._on_role_or_config)
        world.listeners[CONFIG].append(self._on_role_or_config)
        world.listeners[CONFIG].append(self._on_config)
        world.listeners[DELIVER].append(self._on_deliver)
        world.listeners[SEND].append(self._on_send)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[READ].append(self._on_read)
        world.listeners[OUTCOME].append(self._on_outcome)

    def _on_role_or_config(self, event: Event) -> None:
        raft = self._raft(event.node)
        if raft.role == LEADER:
            self._terms[raft.term].configured = self._clock(event.node)

    def _on_config(self, event: Event) -> None:
        entry = self._changes.latest(event.node)
        if entry is None or entry.start.time < event.time or not self._raft(event.node).settings.confirm_changes:
            return
        if not has_quorum(entry.config, entry.start.confirmed_by):
            self._report(event.node, "changed the voters before the new quorum had replied to a new heartbeat")

    def _on_deliver(self, event: Event) -> None:
        message = event.subject
        if isinstance(message, (AppendReply, InstallReply)):
            if self._raft(event.node).role == LEADER:
                self._terms[self._raft(event.node).term].replied[message.src] = self._clock(event.node)
        elif isinstance(message, (Append, Install)):
            raft = self._raft(event.node)
            if message.term < raft.term:
                return
            term = self._terms[message.term]
            term.reached[raft.id] = event.time
            if raft.settings.lease_reads:
                term.promised_until[raft.id] = self._clock(event.node) + raft.settings.election_timeout_min_s

    def _on_send(self, event: Event) -> None:
        message = event.subject
        if isinstance(message, TimeoutNow):
            self._terms[message.term].sent_timeout_now = True
        elif isinstance(message, Append):
            raft = self._raft(event.node)
            if raft.role == LEADER and raft.settings.check_quorum:
                self._check_leadership(event.node, raft)

    def _check_leadership(self, leader: str, raft: Raft) -> None:
        """Apply check-quorum (dissertation 6.2), because these heartbeats keep the followers from voting."""
        term, settings, now = self._terms[raft.term], raft.settings, self._clock(leader)
        grace_s = _GRACE_HEARTBEATS * settings.heartbeat_interval_s
        if now < term.checked + grace_s:
            return
        term.checked = now
        cutoff = now - settings.election_timeout_max_s - grace_s
        responsive = [id for id, replied in term.replied.items() if replied >= cutoff]
        if term.configured < cutoff and not has_quorum(raft.config, [raft.id, *responsive]):
            self._report(leader, "stayed the leader for more than an election timeout without replies from a quorum")
        if raft.durable.pending and max(raft.durable.pending[0].since, term.configured) < cutoff:
            self._report(leader, "stayed the leader for more than an election timeout with a stalled disk")

    def _on_request(self, event: Event) -> None:
        number, _ = event.subject
        raft = self._raft(event.node)
        if raft.role != LEADER:
            return
        term = self._terms[raft.term]
        promises = {} if term.sent_timeout_now else term.promised_until  # A transfer's election overrides them.
        leased = [id for id, until in promises.items() if self._clock(self._world.name_of(id)) < until + ROUNDING_S]
        self._reads[event.node, number] = _Read(event.time, raft.term, raft.config_index, leased)

    def _on_read(self, event: Event) -> None:
        """Require a quorum that still followed this leader after the read arrived (dissertation 6.4)."""
        number, _ = event.subject
        read, raft = self._reads.get((event.node, number)), self._raft(event.node)
        if read is None or (read.term, read.config_index) != (raft.term, raft.config_index):
            return
        reached = [id for id, time in self._terms[read.term].reached.items() if time >= read.time]
        if not has_quorum(raft.config, [raft.id, *read.leased, *reached]):
            self._report(event.node, "confirmed a read without a valid lease or a new heartbeat to a quorum")

    def _on_outcome(self, event: Event) -> None:
        number, _ = event.subject
        self._reads.pop((event.node, number), None)

"""The evidence that a leader must gather after a request arrives, before it serves a read or changes the voters."""

from __future__ import annotations

from raftsim.server.requests import OK, Query, ReadIndex, ReadMembership, ReadState, RenewLock
from raftsim.sim.world import World
from raftsim.storm.change_history import ChangeHistory
from raftsim.storm.raft_rules.quorums import is_quorum
from raftsim.storm.raft_rules.rule import CONFIRM_CHANGE, LEADER_RULES, SERVE_READS
from raftsim.storm.rules import Rules
from raftsim.trace.events import CONFIG, OUTCOME, READ, REQUEST, Event


class LeaderRules(Rules):
    def __init__(self, world: World, changes: ChangeHistory) -> None:
        super().__init__(world, LEADER_RULES)
        self._changes = changes
        self._read_count = 0
        self._reads: dict[tuple[str, int], tuple[int, str]] = {}  # (server, request number) -> (position, type name)
        self._confirmed = 0  # the position of the latest read that any leader has confirmed
        world.listeners[CONFIG].append(self._on_config)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[READ].append(self._on_read)
        world.listeners[OUTCOME].append(self._on_outcome)

    def _on_config(self, event: Event) -> None:
        entry = self._changes.latest(event.node)
        if entry is None or entry.start.time < event.time or not self._raft(event.node).settings.confirm_changes:
            return
        if not is_quorum(entry.config, entry.start.confirmed_by):
            names = ", ".join(sorted([self._world.name_of(id) for id in entry.start.confirmed_by]))
            problem = f"changed the voters at index {entry.index} when only {names} had responded since the request"
            self._report(event.node, CONFIRM_CHANGE.describe(problem))

    def _on_request(self, event: Event) -> None:
        number, request = event.subject
        may_be_stale = isinstance(request, (Query, ReadMembership, ReadState))
        if (may_be_stale and not request.stale) or isinstance(request, (ReadIndex, RenewLock)):
            self._read_count += 1
            self._reads[event.node, number] = self._read_count, type(request).__name__

    def _on_read(self, event: Event) -> None:
        read = self._reads.get((event.node, event.subject[0]))
        if read is not None:
            self._confirmed = max(self._confirmed, read[0])

    def _on_outcome(self, event: Event) -> None:
        """A follower's read relies on the request that it sends to the leader, which arrives later."""
        number, outcome = event.subject
        read = self._reads.pop((event.node, number), None)
        if read is not None and outcome.kind == OK and self._confirmed < read[0]:
            problem = f"served a {read[1]} request, although no leader has confirmed it or any later read"
            self._report(event.node, SERVE_READS.describe(problem))

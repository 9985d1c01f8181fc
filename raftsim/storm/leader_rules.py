"""Requires the new quorum to reply after a membership request arrives. Only the server knows that arrival."""

from raftsim.sim.world import World
from raftsim.storm.change_history import ChangeHistory
from raftsim.storm.raft_rules.quorums import is_quorum
from raftsim.storm.raft_rules.rule import CONFIRM_CHANGE, LEADER_RULES
from raftsim.storm.rules import Rules
from raftsim.trace.events import CONFIG, Event


class LeaderRules(Rules):
    def __init__(self, world: World, changes: ChangeHistory) -> None:
        super().__init__(world, LEADER_RULES)
        self._changes = changes
        world.listeners[CONFIG].append(self._on_config)

    def _on_config(self, event: Event) -> None:
        entry = self._changes.latest(event.node)
        if entry is None or entry.start.time < event.time or not self._raft(event.node).settings.confirm_changes:
            return
        if not is_quorum(entry.config, entry.start.confirmed_by):
            names = ", ".join(sorted([self._world.name_of(id) for id in entry.start.confirmed_by]))
            problem = f"changed the voters at index {entry.index} when only {names} had responded since the request"
            self._report(event.node, CONFIRM_CHANGE.describe(problem))

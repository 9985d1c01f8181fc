"""Checks every rule in a simulation."""

from functools import partial
from typing import Final

from raftsim.check.violation import Violation
from raftsim.sim.world import World
from raftsim.storm.autopilot_rules import AutopilotRules
from raftsim.storm.change_history import ChangeHistory
from raftsim.storm.leader_rules import LeaderRules
from raftsim.storm.promises.client_rules import ClientRules
from raftsim.storm.raft_rules.checked_raft import RaftRules
from raftsim.storm.storage_rules import StorageRules
from raftsim.trace.events import FAULT, Event

# The rules assume that servers keep their data, address, and release, and that they handle each input instantly.
_UNSUPPORTED_FAULTS: Final = ("wipe", "recover", "readdress", "peer protocol", "slow apply")


def stop_at_broken_rule(world: World, raft_rules: RaftRules, history: ChangeHistory, *, autopilot: bool) -> None:
    """Treat a broken rule in a new world as a violation. The world must use the `raft_factory` of `raft_rules`."""
    raft_rules.on_violation = partial(_report_after_turn, world)
    if raft_rules.violation is not None:
        world.violations.append(raft_rules.violation)
    for rules in (LeaderRules(world, history), StorageRules(world), ClientRules(world)):
        rules.on_violation = world.violations.append
    if autopilot:
        AutopilotRules(world).on_violation = world.violations.append


def enforce_rules(world: World, raft_rules: RaftRules, *, autopilot: bool) -> None:
    """Like `stop_at_broken_rule`, for a simulation that the swarm doesn't control.

    `raft_rules` always apply. The others stop when a fault invalidates their assumptions.
    """
    counts = {kind: len(listeners) for kind, listeners in world.listeners.items()}
    stop_at_broken_rule(world, raft_rules, ChangeHistory(world), autopilot=autopilot)
    del counts[FAULT]  # Removing a listener while its list is being notified would skip the next one.
    added = [(kind, listener) for kind, count in counts.items() for listener in world.listeners[kind][count:]]

    def stop_if_unsupported(event: Event) -> None:
        if event.subject[0] in _UNSUPPORTED_FAULTS:
            for kind, listener in added:
                world.listeners[kind].remove(listener)
            added.clear()

    world.listeners[FAULT].append(stop_if_unsupported)


def _report_after_turn(world: World, violation: Violation) -> None:
    """Let the server finish its turn first, because an invariant that the same input violates matters more."""
    due = world.timeline.due
    # The server only asks for that turn after the input, so this has to queue twice.
    due.append(lambda: due.append(partial(world.violations.append, violation)))

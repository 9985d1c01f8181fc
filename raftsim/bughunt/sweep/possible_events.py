"""Finds the rare events that a scenario's steps and settings could cause. The absence of any other event isn't news."""

from collections.abc import Iterable, Iterator
from typing import Final

from raftsim.bughunt.swarm import coverage
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.run_phases import Repeat
from raftsim.server.node_settings import NodeSettings

_CUTS: Final = frozenset({"isolate", "partition", "link", "pause", "hold"})  # a leader may miss its replacement
_HANDOVERS: Final = frozenset({"transfer", "leave"})
_STOPS: Final = frozenset({"crash", "power_off", "stop", "wipe"})
CAUSES: Final = {  # event -> the steps and background faults that can cause it
    coverage.DEPOSED: _CUTS | _HANDOVERS,
    coverage.TWO_LEADERS: _CUTS,
    coverage.TRUNCATED: _CUTS,
    coverage.FORCED: _HANDOVERS,
    coverage.TRANSFERRED: frozenset({"transfer"}),
    coverage.JOINT_ENTERED: frozenset({"change"}),
    coverage.JOINT_LEFT: frozenset({"change"}),
    coverage.HALTED: frozenset({"disk"}),
    coverage.WIPED: frozenset({"wipe"}),
    coverage.LOST_DISK_DETECTED: frozenset({"wipe"}),
    coverage.VOTE_RESTORED: frozenset({"wipe"}),
    coverage.DUPLICATED: frozenset({"duplicate"}),
    coverage.PAUSED: frozenset({"pause"}),
}


def possible_events(scenario: Scenario) -> set[str]:
    """Return the events whose direct cause is in the file. A Python program's steps aren't known, so they add none."""
    background = {spec.kind.name for spec in scenario.background.menu} if scenario.background else set()
    causes = {*_verbs(scenario.steps), *background}
    events = {event for event, needed in CAUSES.items() if causes & needed}
    cluster = scenario.cluster
    if cluster.settings.lease_reads:
        events.add(coverage.BY_LEASE)
    if scenario.clients and causes & (_CUTS | _STOPS):
        events.add(coverage.UNKNOWN_OUTCOME)
    if cluster.node_settings.snapshot_threshold_entries < NodeSettings().snapshot_threshold_entries:
        if causes & {"restart", "start"} or background & _STOPS:
            events.add(coverage.FROM_SNAPSHOT)
        if causes & (_CUTS | _STOPS | {"join"}):
            events.add(coverage.INSTALLED)
    return events


def _verbs(steps: Iterable[Step]) -> Iterator[str]:
    for step in steps:
        yield step.verb
        if isinstance(step.action, Repeat):
            yield from _verbs(step.action.steps)

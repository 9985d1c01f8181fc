"""Detect stale reads on a product's servers, with clients that keep writing and reading one key."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Final

from raftsim.scenario.model.client_group import ANSWER_TIMEOUT_S, ClientGroup
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.run_context import RunContext
from raftsim.scenario.steps.run_phases import Repeat
from raftsim.sim.workload import Mix

_WRITES: Final = Mix("probe/", keys=1, gets=0, puts=1, cas=0, deletes=0)
_READS: Final = replace(_WRITES, gets=1, puts=0)
_WRITER: Final = "probe_writer"
# Reads aren't retried. A retry keeps the start time of its first attempt, which would excuse an old value.
_PROBES: Final = (
    ClientGroup(_WRITER, count=2, mix=_WRITES, rate=5.0),
    ClientGroup("probe_any_server", count=2, mix=_READS, rate=5.0, patience_s=0.0),
    ClientGroup("probe_first_leader", count=2, mix=_READS, rate=10.0, patience_s=0.0, sticky=True),
)
# After these steps, a deposed leader can learn about its successor.
_REPAIRS: Final = ("heal", "resume", "clear_faults")
_NEXT_READ_S: Final = 2 * ANSWER_TIMEOUT_S  # long enough for a reader to give up on one request and send another
_LAST_PROBE: Final = "last probe"  # a mark that no scenario can bind, because it contains a space


@dataclass(frozen=True, slots=True)
class ProbeDeposedLeader:
    """After an election, wait until the probes have written a new value and then tried to read it.

    Until there's a new value, a deposed leader's old one is still correct, so reading it would prove nothing.
    """

    async def execute(self, context: RunContext) -> None:
        history = context.server_groups.history
        if len(history.elections) < 2 or history.elections[-1] <= history.marks.get(_LAST_PROBE, 0.0):
            return
        history.marks[_LAST_PROBE] = context.target.now()
        writer, elected_s = history.client_results[_WRITER], history.elections[-1]
        await context.wait(lambda view: view.leader() is None or writer.acked(elected_s) > 0, context.default_within_s)
        if writer.acked(elected_s):
            await context.spend(lambda _: False, _NEXT_READ_S)
            context.say("probed for stale reads after a write to the new leader")
        elif context.view().leader() is not None:
            context.vacuous.append(f"clients {_WRITER}: no write reached the new leader, so no read could be stale")


def with_probe_clients(scenario: Scenario) -> Scenario:
    """Add clients that detect stale reads. Some of them stay with the first leader, even after it's deposed."""
    names = {group.name for group in scenario.clients}
    return replace(scenario, clients=(*scenario.clients, *(probe for probe in _PROBES if probe.name not in names)))


def with_probes(scenario: Scenario) -> Scenario:
    """Add the probe clients, and delay each repair until they've had a chance to see a stale read."""
    return replace(with_probe_clients(scenario), steps=tuple(_with_probe_steps(scenario.steps)))


def _with_probe_steps(steps: Iterable[Step]) -> Iterator[Step]:
    for step in steps:
        if step.verb in _REPAIRS:
            yield Step(step.line, _WRITER, ProbeDeposedLeader())
        if isinstance(step.action, Repeat):
            step = replace(step, action=replace(step.action, steps=tuple(_with_probe_steps(step.action.steps))))
        yield step

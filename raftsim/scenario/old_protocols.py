"""Recognize saved scenarios that emulate a peer protocol that this release no longer speaks."""

from collections.abc import Sequence

from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.basic_actions import Restart
from raftsim.scenario.steps.scenario_parts import all_steps
from raftsim.server.peer_messages import emulation_problem


def protocol_problem(scenario: Scenario, steps: Sequence[Step] | None = None) -> str:
    """Return why the scenario needs an earlier release to run, or "" if it doesn't. `steps` replaces its own."""
    protocols = [
        step.action.peer_protocol
        for step in all_steps(scenario.steps if steps is None else steps)
        if isinstance(step.action, Restart) and step.action.peer_protocol is not None
    ]
    return emulation_problem(min([scenario.cluster.peer_protocol, *protocols]))

"""Recognize saved scenarios that emulate a peer protocol that this release no longer speaks."""

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.basic_actions import Restart
from raftsim.scenario.steps.scenario_parts import all_steps
from raftsim.server.peer_messages import emulation_problem


def protocol_problem(scenario: Scenario) -> str:
    """Return why the scenario needs an earlier release to run, or "" if it doesn't."""
    restarts = (step.action for step in all_steps(scenario.steps) if isinstance(step.action, Restart))
    protocols = [restart.peer_protocol for restart in restarts if restart.peer_protocol is not None]
    return emulation_problem(min([scenario.cluster.peer_protocol, *protocols]))

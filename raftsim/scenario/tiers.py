"""Create the target for a scenario's tier of simulation."""

import sys
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from raftsim.base.tiers import AGENT
from raftsim.scenario.language import INLINE_PREFIX
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.old_protocols import protocol_problem
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.exec_command import NEEDS_LIVE, Exec
from raftsim.scenario.steps.fault_actions import Hold, InterceptStep
from raftsim.scenario.steps.scenario_parts import all_steps
from raftsim.sim.server_config import Observer
from raftsim.sim.server_identities import Members

if TYPE_CHECKING:
    from raftsim.scenario.agents.agent_target import AgentTarget


def simulated_target(
    scenario: Scenario, seed: int, observers: Iterable[Observer] = (), *, digested: bool
) -> SimTarget | AgentTarget:
    """Return a target that the caller must close."""
    if scenario.tier != AGENT:
        return SimTarget(scenario, seed, observers, digested=digested)
    from raftsim.scenario.agents.agent_target import AgentTarget  # noqa: PLC0415 - a browser has no aiohttp

    return AgentTarget(scenario, seed, observers, digested=digested)


def initial_ids(scenario: Scenario, seed: int) -> dict[str, str]:
    """Return the IDs that the initial servers will have, by name."""
    if scenario.tier == AGENT:
        from raftsim.scenario.agents.agent_servers import AgentServers  # noqa: PLC0415 - a browser has no aiohttp

        return AgentServers(scenario, seed).ids
    members = Members(seed, scenario.cluster.raft_protocol, identities=scenario.cluster.identities)
    return {name: members.add(name).id for name in scenario.cluster.names}


def tier_problem(scenario: Scenario, steps: Sequence[Step] | None = None) -> str:
    """Return why the scenario can't run in its tier, or "" if it can. `steps` replaces its own."""
    steps = scenario.steps if steps is None else steps
    if problem := protocol_problem(scenario, steps):
        return problem
    if scenario.tier == AGENT and sys.platform == "emscripten":
        return "agents can't run in a browser. Remove 'tier: agent'"
    for step in all_steps(steps):
        if isinstance(step.action, Exec):
            return f"{_located(step, scenario)} {NEEDS_LIVE}"
        if isinstance(step.action, Hold | InterceptStep) and scenario.tier == AGENT:
            return f"{_located(step, scenario)} controls single messages, which only the protocol tier can do"
    return ""


def _located(step: Step, scenario: Scenario) -> str:
    has_lines = scenario.program is None and not scenario.file.startswith(INLINE_PREFIX)
    return f"the {step.verb!r} step" + (f" on line {step.line}" if has_lines else "")

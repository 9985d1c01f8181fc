"""List a scenario's steps and conditions, including those inside `repeat`."""

from collections.abc import Iterable, Iterator

from raftsim.faults.fault import AnyFault
from raftsim.faults.interception import Intercept
from raftsim.scenario.model.conditions import Condition
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.basic_actions import Check, Run, Until
from raftsim.scenario.steps.exec_command import Exec
from raftsim.scenario.steps.fault_actions import InterceptStep
from raftsim.scenario.steps.inject_and_repair import InjectFault, RepairFault
from raftsim.scenario.steps.run_phases import Repeat


def all_steps(steps: Iterable[Step]) -> Iterator[Step]:
    for step in steps:
        if isinstance(step.action, Repeat):
            yield from all_steps(step.action.steps)
        else:
            yield step


def runs_commands(scenario: Scenario) -> bool:
    """Return whether the scenario has an `exec` step. A Python scenario's steps aren't known in advance."""
    return any(isinstance(step.action, Exec) for step in all_steps(scenario.steps))


def all_conditions(scenario: Scenario) -> Iterator[Condition]:
    for step in all_steps(scenario.steps):
        match step.action:
            case Until(condition=condition):
                yield condition
            case Run(throughout=conditions) | Check(conditions=conditions):
                yield from conditions
    yield from scenario.always
    yield from scenario.expect


def fault_kinds(scenario: Scenario) -> dict[str, type[AnyFault]]:
    """Return the faults in the background section and in the steps for servers or requests, keyed by keywords."""
    kinds = {}
    for spec in scenario.background.menu if scenario.background else ():
        kinds[f"background: {spec.kind.name}"] = spec.kind
    for step in all_steps(scenario.steps):
        if isinstance(step.action, InjectFault | RepairFault):
            kinds[step.action.keywords] = step.action.kind
        elif isinstance(step.action, InterceptStep):
            kinds[Intercept.name] = Intercept
    return kinds

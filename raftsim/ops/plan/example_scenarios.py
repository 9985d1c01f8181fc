"""Scenarios that demonstrate a maintenance plan: the whole plan, and the shortest unsafe run."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from raftsim.ops.plan.shortest_scenario import shortest_scenario
from raftsim.ops.plan.step_safety import Assessment
from raftsim.ops.plan.verdict_text import verdict
from raftsim.scenario.language.yaml_output import Step

PAUSE: Final[Step] = {"run": "2x"}  # so that the steps do not happen at the same moment


@dataclass(frozen=True, slots=True)
class Example:
    """`seed`: the scenario shows the verdict with this seed."""

    name: str
    text: str
    seed: int


def whole_plan(assessment: Assessment, name: str, about: str) -> Example:
    """All steps of the plan, with a pause before and after each."""
    plan = replace(assessment.plan, head={**assessment.plan.head, "name": name, "about": about})
    steps = [PAUSE]
    for step in plan.steps:
        steps += [step, PAUSE]
    return Example(name, plan.scenario(steps), seed=0)


def shortest_failure(assessment: Assessment) -> Example:
    """The fewest steps that show the first problem of a plan that is not safe."""
    number = assessment.first_problem
    assert number is not None
    problem = assessment.rows[number].problem
    assert problem is not None
    name = f"{assessment.plan.name[:55]}-not-safe"
    head = {**assessment.plan.head, "name": name, "about": verdict(assessment)}
    plan = replace(assessment.plan, head=head)
    return Example(name, shortest_scenario(plan, number, problem), problem.seed)

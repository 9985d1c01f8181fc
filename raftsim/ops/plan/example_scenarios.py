"""Scenarios that demonstrate a maintenance plan: the whole plan, and the shortest unsafe run."""

from dataclasses import dataclass, replace
from typing import Final

from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.shortest_scenario import shortest_scenario
from raftsim.ops.plan.verdict_text import verdict
from raftsim.scenario.language.saved_format import FORMAT_LINE
from raftsim.scenario.language.yaml_output import Step

PAUSE: Final[Step] = {"run": "2x"}  # so that the steps don't happen simultaneously


@dataclass(frozen=True, slots=True)
class Example:
    """A scenario, and the seed with which it reproduces the verdict."""

    name: str
    text: str
    seed: int


def whole_plan(assessment: Assessment, name: str, about: str) -> Example:
    """Return all steps of the plan, up to any unverified step, with a short wait around each."""
    plan = replace(assessment.plan, head={**assessment.plan.head, "name": name, "about": about})
    is_unverified = not assessment.works and not assessment.rows[-1].ends_plan
    steps = [PAUSE]
    for step in plan.steps_through(len(assessment.rows) - 1) if is_unverified else plan.steps:
        steps += [step, PAUSE]
    return Example(name, plan.scenario(steps), seed=0)


def shortest_failure(assessment: Assessment) -> Example | None:
    """Return the fewest steps that reproduce the gravest problem, or None if no simulation showed that problem."""
    number, problem = assessment.worst_step, assessment.worst_problem
    if assessment.unknowns or number is None or problem is None or problem.seed is None:
        return None
    name = f"{assessment.plan.name[:55]}-not-safe"
    head = {**assessment.plan.head, "name": name, "about": verdict(assessment)}
    plan = replace(assessment.plan, head=head)
    return Example(name, f"{FORMAT_LINE}\n{shortest_scenario(plan, number, problem)}", problem.seed)

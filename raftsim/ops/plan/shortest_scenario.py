"""Shrinks an unsafe plan to the shortest scenario that reproduces its problem."""

from collections.abc import Sequence

from raftsim.bughunt.sweep.seed_result import signature
from raftsim.check.ddmin import ddmin
from raftsim.ops.plan.plan import (
    ELECTIONS,
    LEADER,
    Plan,
)
from raftsim.ops.plan.step_safety import Problem
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import VIOLATED


def shortest_scenario(plan: Plan, number: int, problem: Problem) -> str:
    """Return a scenario with the fewest steps of the plan that reproduce a simulated problem.

    The scenario fails at or after step `number`, counted from 1. The state before the first step has number 0.
    """
    seed = problem.seed
    assert seed is not None
    start = plan.change_positions[number - 1] if number else 0
    before, last = plan.steps[:start], plan.steps_through(number)[start:]

    def fails(steps: Sequence[Step]) -> bool:
        """Return whether the scenario fails after the last steps, or at one of them for the same reason."""
        taken, reason = _failure(_text([*steps, *last], plan, problem), seed)
        if problem.refused:
            return taken == 2 * len(steps) + 2 and signature("", reason) == signature("", problem.refused)
        if problem.unmet:
            return taken > 2 * len(steps) and signature("", reason) == signature("", problem.unmet)
        return taken > 2 * (len(steps) + len(last))

    return _text([*ddmin(before, fails), *last], plan, problem)


def _text(steps: Sequence[Step], plan: Plan, problem: Problem) -> str:
    if problem.refused or problem.unmet:
        return plan.scenario(steps)
    failure = problem.failure.steps if problem.failure is not None else []
    return plan.scenario(steps, [*failure, LEADER, {"put": 1, "via": "leader", "within": f"{ELECTIONS}x"}])


def _failure(text: str, seed: int) -> tuple[int, str]:
    """Return how many steps the scenario ran before it failed, and the reason. Returns 0 if it doesn't fail."""
    try:
        scenario = parse(text, "")
    except BadScenario:  # a step needs a server that another step would have added
        return 0, ""
    report = run_simulated(scenario, seed, lambda _: None)
    return (len(report.step_starts), report.problem) if report.verdict == VIOLATED else (0, "")

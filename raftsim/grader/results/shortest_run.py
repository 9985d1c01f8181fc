"""Find the shortest run that has the same failure, using the swarm's shrinker.

The search first shrinks until no single fault can be removed. Some of the remaining faults only arrange the timing, so
it then tries to do without each one under other random draws, and shrinks again after every success.

A stuck run lasts until a distant deadline. So the search uses an earlier deadline, and then confirms its result.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Final, NamedTuple

from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.shrink.budget import Budget, BudgetExhausted
from raftsim.bughunt.shrink.plan_shrinker import PlanShrinker
from raftsim.grader.loading.feature_declaration import OPERATIONS
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.results.plan_conversion import PlanConversion
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Options, Run, RunResult

# Budgets count calls into the user's code, because a time limit would make the result depend on the machine.
MAX_CALLS: Final = 200_000  # a typical run makes fewer than 1,000
MAX_LAB_CALLS: Final = 50_000  # calls into a lab solution are slower
VARIANTS: Final = 6  # the most variants in which to try removing each fault

# Simulates a run, and returns its ending and a value that's equal for runs with the same failure.
Identify = Callable[[Run], tuple[RunResult, object]]


class Shrunk(NamedTuple):
    """A failing plan. If `is_minimal` is true, the search didn't see the same failure with any one fault removed.

    Those runs may have failed differently, and may have had the earlier deadline or ended after recovery.
    """

    plan: Plan
    is_minimal: bool


class _Failure(NamedTuple):
    virtual_s: float  # in election timeouts, like the plan's times


class Search:
    """A search for the shortest run that fails as `seed` does. It stops once its runs have made `max_calls` calls."""

    def __init__(self, user: Implementation, seed: int, options: Options, identify: Identify, max_calls: int) -> None:
        self._new_run = partial(Run, user, seed, options)
        self._identify = identify
        self._calls_left = max_calls
        self._original, self._identity = self._simulate(None)
        drawn = user.declaration.draw_settings(seed)
        settings = [name for name, default in user.declaration.defaults.items() if drawn[name] != default]
        self._conversion = PlanConversion(self._original.plan, settings)
        self._has_operations = bool(user.facts & OPERATIONS)
        self._is_impatient = False
        self._outcomes: dict[Plan, _Failure | None] = {}

    def shortest(self) -> Shrunk:
        """Return the smallest plan found. It fails with the real deadline, but it may have the earlier one."""
        if self._original.violation is None:
            return Shrunk(self._original.plan, is_minimal=False)
        # Some symptoms, such as a message storm, only appear after the earlier deadline.
        self._is_impatient = self._fails_alike(replace(self._original.plan, is_impatient=True))
        shrunk = self._shrink()
        if shrunk.plan.is_impatient and not self._fails_alike(replace(shrunk.plan, is_impatient=False)):
            self._is_impatient = False
            shrunk = self._shrink()
        shorter = replace(shrunk.plan, skips_operations=True)
        if self._original.has_recovered and self._has_operations and self._fails_alike(shorter):
            return shrunk._replace(plan=shorter)
        return shrunk

    def _shrink(self) -> Shrunk:
        start = self._conversion.run_plan
        best = start, _Failure(self._original.elapsed)
        is_minimal = False
        with suppress(BudgetExhausted):
            smaller: tuple[RunPlan, _Failure] | None = self._first_failing(_shortcuts(start)) or best
            while smaller is not None:
                shrinker = PlanShrinker(*smaller, self._reproduce, Budget(sys.maxsize), lambda _: None)
                is_minimal = shrinker.run()
                best = shrinker.best
                smaller = self._first_failing(_neighbors(best[0]))
        return Shrunk(self._original.plan if best[0] is start else self._typed(best[0]), is_minimal)

    def _first_failing(self, plans: Iterator[RunPlan]) -> tuple[RunPlan, _Failure] | None:
        return next(((plan, failure) for plan in plans if (failure := self._reproduce(plan))), None)

    def _reproduce(self, candidate: RunPlan) -> _Failure | None:
        plan = self._typed(candidate)
        if plan not in self._outcomes:
            if self._calls_left <= 0:
                raise BudgetExhausted
            ending, identity = self._simulate(plan)
            self._calls_left -= ending.calls
            self._outcomes[plan] = _Failure(ending.elapsed) if identity == self._identity else None
        return self._outcomes[plan]

    def _fails_alike(self, plan: Plan) -> bool:
        _, identity = self._simulate(plan)
        return identity == self._identity

    def _simulate(self, plan: Plan | None) -> tuple[RunResult, object]:
        return self._identify(self._new_run(plan))

    def _typed(self, candidate: RunPlan) -> Plan:
        plan = self._conversion.typed(candidate)
        return replace(plan, is_impatient=self._is_impatient, ends_after_recovery=not self._original.has_recovered)


def shortest_violation(user: Implementation, seed: int, options: Options, progress: Callable[[int], None]) -> Plan:
    """Return the seed's smallest plan found with the same violated invariant and the same kind of blockage.

    Calls `progress` with the number of runs so far.
    """
    runs = count(1)

    def identify(run: Run) -> tuple[RunResult, object]:
        progress(next(runs))
        ending = run.simulate()
        return ending, (ending.violation and ending.violation.invariant, ending.blockage and ending.blockage.cause)

    plan, _ = Search(user, seed, options, identify, MAX_LAB_CALLS if user.is_lab else MAX_CALLS).shortest()
    return replace(plan, is_impatient=False)


def _shortcuts(plan: RunPlan) -> Iterator[RunPlan]:
    """Yield the large simplifications that often work."""
    yield replace(plan, steps=(), setup={})
    yield replace(plan, steps=())
    yield replace(plan, setup={})
    yield replace(plan, steps=tuple(replace(step, arguments={}) for step in plan.steps))


def _neighbors(plan: RunPlan) -> Iterator[RunPlan]:
    """Yield the smaller plans that the swarm's shrinker doesn't try. A plan with few faults gets few variants."""
    for variant in range(1, min(len(plan.steps), VARIANTS) + 1):
        for step in plan.steps:
            others = tuple(other for other in plan.steps if other is not step)
            yield replace(plan, steps=others, seed=plan.seed + variant + VARIANTS * step.number)
    for step in plan.steps:
        for dropped in step.arguments:
            simpler = replace(step, arguments={key: value for key, value in step.arguments.items() if key != dropped})
            yield replace(plan, steps=tuple(simpler if other is step else other for other in plan.steps))

"""Shrinks a failing plan, without knowing what its setup and steps mean."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import floor
from typing import Final, Protocol

from raftsim.base.phrases import counted
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.shrink.budget import Budget, BudgetExhausted, OnProgress
from raftsim.check.ddmin import ddmin

SHORT_GAP_S: Final = 1  # Gaps between steps are shortened by whole seconds, but never below this length.


class FailedRun(Protocol):
    @property
    def virtual_s(self) -> float:
        """When the run failed."""


class PlanShrinker[F: FailedRun]:
    """Shrinks `plan`, whose run ended with `failure`.

    `reproduce` runs a candidate, and returns None unless it's valid and fails the same way. `best` is the smallest plan
    so far and its failure. It remains valid if `run` is interrupted.
    """

    def __init__(
        self, plan: RunPlan, failure: F, reproduce: Callable[[RunPlan], F | None], budget: Budget, progress: OnProgress
    ) -> None:
        self.best = (plan, failure)
        self._reproduce = reproduce
        self._budget = budget
        self._progress = progress
        self._rejected: list[RunPlan] = []  # since the last improvement

    def run(self) -> bool:
        """Shrink until no single step, setup key, or gap can go. Return False if the budget runs out first."""
        with suppress(BudgetExhausted):
            before = None
            while before != self._plan:
                before = self._plan
                self._end_at_failure()
                self._drop_actions()
                self._drop_steps()
                self._reset_setup()
                self._shorten_gaps()
            return True
        return False

    @property
    def _plan(self) -> RunPlan:
        return self.best[0]

    def _end_at_failure(self) -> None:
        plan, failure = self.best
        steps = tuple(step for step in plan.steps if step.at_s <= failure.virtual_s)
        self._accept(replace(plan, steps=steps, storm_s=min(plan.storm_s, floor(failure.virtual_s) + 1.0)))

    def _drop_actions(self) -> None:
        """Drop all the steps with the same action together. Most actions have nothing to do with the failure."""
        steps = self._plan.steps
        actions = sorted({step.action for step in steps})
        ddmin(actions, lambda kept: self._accept_steps([step for step in steps if step.action in kept]))

    def _drop_steps(self) -> None:
        ddmin(self._plan.steps, self._accept_steps)

    def _reset_setup(self) -> None:
        ddmin(list(self._plan.setup.items()), lambda kept: self._accept(replace(self._plan, setup=dict(kept))))
        for key, value in self._plan.setup.items():
            if isinstance(value, list):
                ddmin(value, partial(self._accept_setting, key))

    def _shorten_gaps(self) -> None:
        """Shorten the time before the end of the storm, and before each step."""
        for index in reversed(range(len(self._plan.steps) + 1)):
            times = [0.0, *(step.at_s for step in self._plan.steps), self._plan.storm_s]
            cut_s = floor(times[index + 1] - times[index]) - SHORT_GAP_S
            while cut_s > 0 and not self._accept(_moved_earlier(self._plan, index, cut_s)):
                cut_s //= 2

    def _accept_setting(self, key: str, items: Sequence[object]) -> bool:
        return self._accept(replace(self._plan, setup={**self._plan.setup, key: list(items)}))

    def _accept_steps(self, steps: Sequence[Step]) -> bool:
        return self._accept(replace(self._plan, steps=tuple(steps)))

    def _accept(self, plan: RunPlan) -> bool:
        """Return whether a new plan still fails. If it does, it becomes the `best`."""
        budget = self._budget
        if plan == self._plan or plan in self._rejected:
            return False
        if budget.exhausted:
            raise BudgetExhausted
        budget.done += 1
        self._progress(f"run {budget.done:,} of {budget.runs:,}, {counted(len(self._plan.steps), 'step')} left")
        failure = self._reproduce(plan)
        if failure is None:
            self._rejected.append(plan)
            return False
        self.best = (plan, failure)
        self._rejected.clear()
        return True


def _moved_earlier(plan: RunPlan, index: int, by_s: float) -> RunPlan:
    """Move the steps from `index` on, along with the end of the storm."""
    moved = (replace(step, at_s=round(step.at_s - by_s, 6)) for step in plan.steps[index:])
    return replace(plan, steps=(*plan.steps[:index], *moved), storm_s=round(plan.storm_s - by_s, 6))

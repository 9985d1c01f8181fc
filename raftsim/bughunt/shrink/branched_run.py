"""Replays a run up to a given point, then branches off into a different continuation."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from math import inf
from typing import Final

from raftsim.scenario import runner
from raftsim.scenario.language.load import parse, resolve_vary
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import InvariantBroken
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import PASS, VACUOUS, VIOLATED, Report, with_state
from raftsim.trace.events import Event

GRACE_S: Final = 2.0  # extra time after the original failure during which an invariant violation still counts


@dataclass(frozen=True, slots=True)
class RunOutcome:
    """The result of a run.

    - `failed_check` and `reason`: the violation, or empty if there was none.
    - `passed`: whether the verdict was a pass.
    - `time_s`: when the violation occurred, or when the failing assertion started.
    - `line`: that assertion's line in the scenario, or None for a check that applies at all times.
    - `events`: the number of events in the trace.
    - `branched_at`: the number of events before the run branched, or 0 if it didn't.
    """

    failed_check: str
    reason: str
    passed: bool
    time_s: float
    line: int | None
    events: int
    branched_at: int


@dataclass(frozen=True, slots=True)
class Branch:
    """The point at which a run branches: after `events` events, once the current server finishes its turn.

    `failed` is the original run, and `attempt` seeds the continuation's random numbers. With `skip_steps`, no more
    steps are started. Steps that are already in progress continue, and the scenario's assertions still apply.
    """

    failed: RunOutcome
    events: int
    attempt: int
    skip_steps: bool


RunBranch = Callable[[str, int, Branch | None], RunOutcome]


class _SkipSteps(BaseException):
    """Aborts a scenario's remaining steps. It's a BaseException so that no step catches it."""


def run_branch(text: str, seed: int, branch: Branch | None) -> RunOutcome:
    """Run the scenario in `text`, switching to a different continuation at `branch` if one is given."""
    scenario = _scenario(text, seed)

    def diverge() -> None:
        assert branch is not None
        new_seed = f"{seed}/{branch.attempt}"
        target.reseed(new_seed)
        context.reseed(new_seed)
        if branch.skip_steps:
            raise _SkipSteps

    target = _Target(scenario, seed, branch.events if branch else inf, diverge)
    context = RunContext(target, Report(scenario.name, "", seed), lambda _: None)
    try:
        report = run_until_complete(runner.run_in_context(scenario, context, target.branch_if_due))
    except _SkipSteps:
        assert branch is not None
        passed = run_until_complete(_passes_without_steps(scenario, context, branch.failed))
        return RunOutcome(
            failed_check="",
            reason="",
            passed=passed,
            time_s=target.now(),
            line=None,
            events=target.count,
            branched_at=target.branched_at,
        )
    violated = report.verdict == VIOLATED
    line, time_s = _failure_position(scenario, report, target.now())
    return RunOutcome(
        failed_check=report.failed_check if violated else "",
        reason=with_state(report.problem, report.state) if violated else "",
        passed=report.verdict == PASS,
        time_s=time_s,
        line=line,
        events=target.count,
        branched_at=target.branched_at,
    )


@lru_cache(maxsize=1)
def _scenario(text: str, seed: int) -> Scenario:
    return resolve_vary(parse(text, ""), seed)


class _Target(SimTarget):
    """Calls `on_branch` once the trace has `events` events, either between two simulation events or before a step."""

    def __init__(self, scenario: Scenario, seed: int, events: float, on_branch: Callable[[], None]) -> None:
        self.count = 0
        self.branched_at = 0
        self._events = events
        self._on_branch = on_branch
        super().__init__(scenario, seed, [self._count_event])

    def _count_event(self, _: Event) -> None:
        self.count += 1

    def branch_if_due(self) -> None:
        if self.count >= self._events:
            self._events = inf
            self.branched_at = self.count
            self._on_branch()

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        def branch_and_test() -> bool:
            self.branch_if_due()
            return predicate()

        return super().wait(branch_and_test, limit_s)


def _failure_position(scenario: Scenario, report: Report, now: float) -> tuple[int | None, float]:
    """Return the `line` and `time_s` fields for the outcome of a run that has just ended."""
    if report.violation is not None or report.line in [condition.line for condition in scenario.always]:
        return None, now
    start_times = [time_s for line, time_s in report.step_starts if line == report.line]
    return report.line, start_times[-1] if start_times else now


async def _passes_without_steps(scenario: Scenario, context: RunContext, failed: RunOutcome) -> bool:
    """Return whether the run has no violation by the original failure time when its remaining steps are skipped."""
    wait_s = max(0.0, failed.time_s - context.target.now())
    try:
        if failed.line is None:
            await context.spend(lambda _: False, wait_s + GRACE_S)
            context.view()
            return True
        await context.spend(lambda _: False, wait_s)
        asserting_steps = [step for step in scenario.steps if step.line == failed.line]
        for step in asserting_steps:
            await run_phases.execute(context, step)
        if not asserting_steps:
            await run_phases.finish(context, scenario)
    except Ended as end:
        return end.verdict == VACUOUS  # a fault didn't have time to take effect
    except InvariantBroken:
        return False
    return True

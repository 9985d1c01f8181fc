"""Run a complete scenario and report the result. For live servers, see live_runner.py."""

from collections.abc import Callable, Iterable
from contextlib import closing
from math import inf
from time import perf_counter
from typing import Final, Protocol

from raftsim.check import UNKNOWN, CheckResult
from raftsim.check.violation import Violation, violation_message
from raftsim.faults.kinds.links import LinkFault
from raftsim.scenario.language import INLINE_PREFIX
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.language.python_scenario import error_text, line_in
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import InvariantBroken, Target, TargetError
from raftsim.scenario.python_api import Cluster
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.request_check import skipped_replay
from raftsim.scenario.steps.run_context import Ended, OnOutput, OnState, RunContext
from raftsim.scenario.steps.run_report import (
    EXPECTATION,
    INVALID,
    LIVENESS,
    UNDECIDED,
    UNREACHABLE,
    VACUOUS,
    VIOLATED,
    Report,
)
from raftsim.scenario.steps.step_syntax import Syntax
from raftsim.scenario.tiers import simulated_target, tier_problem
from raftsim.sim.hash_seed_check import REPLAY
from raftsim.sim.server_config import Observer

_SIGNAL_EXIT_BASE: Final = 128  # Exit codes above 128 indicate a signal, which must terminate the whole process.


def run(
    scenario: Scenario,
    target: Target,
    seed: int,
    on_output: OnOutput,
    on_state: OnState | None = None,
    until_s: float = inf,
) -> Report:
    """Run the scenario until it finishes, fails, or reaches `until_s` seconds.

    `on_output` is called with each line of progress output, and `on_state` is called with each observation of the
    cluster.
    """
    context = RunContext(target, Report(scenario.name, scenario.file, seed), on_output, on_state, until_s)
    return run_until_complete(run_in_context(scenario, context))


async def run_in_context(
    scenario: Scenario, context: RunContext, before_step: Callable[[], None] = lambda: None
) -> Report:
    """Run the scenario in a fresh context, and return the context's report. The context remains usable afterward."""
    report = context.report
    target = context.target
    if scenario.program is None:
        context.syntax = Syntax.INLINE if scenario.file.startswith(INLINE_PREFIX) else Syntax.YAML
    started = perf_counter()
    try:
        await run_phases.begin(context, scenario)
        for step in scenario.steps:
            before_step()
            try:
                await run_phases.execute(context, step)
            except Ended as end:
                # A correct implementation diverges from the path to the violation, so a later selector may not match
                # any server.
                if not scenario.violates or end.verdict != INVALID or end.is_from_background:
                    raise
                context.say(f"skipped: {end}")
        if scenario.program is not None:
            _run_program(context, scenario, scenario.program)
        await run_phases.finish(context, scenario)
        if note := skipped_replay(context):
            raise Ended(UNDECIDED, note, REPLAY)
    except Ended as end:
        report.verdict = end.verdict
        report.problem = end.problem
        report.advice = end.advice
        report.state = end.state
        report.failed_check = end.failed_check
        if (
            end.verdict == VIOLATED
            and end.failed_check in {EXPECTATION, LIVENESS}
            and scenario.requires_effects
            and (ineffective := _ineffective_faults(context))
        ):
            # The expectation failed only because an injected fault had no effect.
            report.verdict = VACUOUS
            report.problem = f"{'; '.join(ineffective)}; then {end.problem}"
            report.failed_check = ""
    except InvariantBroken as broken:
        _report_violation(report, broken.violation)
    except TargetError as error:
        report.verdict = UNREACHABLE
        report.problem = str(error)
    report.ended_s = target.now()
    context.sum_up_elections()
    report.histories = context.client_histories()
    if target.samples is not None and report.history_result is None:  # The history checkers only support variables.
        report.history_result = CheckResult(UNKNOWN, sum(map(len, report.histories.values())))
    for batch in context.batches:
        batch.give_up()
        report.writes += batch.counts()
    report.figures = context.figures()
    report.elections = report.figures.elections or report.elections  # Polls can miss a short-lived leader.
    report.digest = target.digest()
    report.events = target.events()
    report.wall_s = perf_counter() - started
    return report


def _report_violation(report: Report, violation: Violation) -> None:
    report.verdict = VIOLATED
    report.problem = violation_message(violation.invariant, violation.detail)
    report.violation = violation
    report.failed_check = violation.invariant


def _ineffective_faults(context: RunContext) -> list[str]:
    """Return a message for each active link fault that hasn't had an effect yet."""
    try:
        return [
            f"{watch.text}: {watch.effect.no_effect_reason}"
            for watch in context.effects.of(LinkFault)
            if not watch.effect.count()
        ]
    except TargetError:  # Live servers may have exited.
        return []


def _run_program(context: RunContext, scenario: Scenario, program: Callable[[Cluster], None]) -> None:
    """Run a Python scenario, whose steps are blocking calls. Any exception it raises is reported as a failed step."""
    try:
        program(Cluster(context, scenario))
    except Ended, InvariantBroken, TargetError:
        raise
    except (Exception, SystemExit) as error:
        if isinstance(error, SystemExit) and isinstance(error.code, int) and error.code > _SIGNAL_EXIT_BASE:
            raise
        context.report.line = line_in(scenario.file, error)
        if isinstance(error, AssertionError):
            raise context.violated(f"assertion failed: {error}".rstrip(": ")) from None
        raise Ended(INVALID, error_text(error)) from None


class ScenarioRunner(Protocol):
    """The signature of `run_simulated`, which also applies to a copy of the package with a mutant injected."""

    def __call__(
        self,
        scenario: Scenario,
        seed: int,
        on_output: OnOutput,
        observers: Iterable[Observer] = (),
        on_state: OnState | None = None,
        until_s: float = inf,
        *,
        digested: bool = True,
    ) -> Report: ...


def run_simulated(
    scenario: Scenario,
    seed: int,
    on_output: OnOutput,
    observers: Iterable[Observer] = (),
    on_state: OnState | None = None,
    until_s: float = inf,
    *,
    digested: bool = True,
) -> Report:
    """Run the scenario in virtual time, in its tier, with the given seed.

    `observers` receive every event. If `digested` is false, the report has no digest, which cuts the run time by a
    third. See `run` for the other arguments.
    """
    scenario = resolve_vary(scenario, seed)
    if reason := tier_problem(scenario):
        return Report(scenario.name, scenario.file, seed, INVALID, reason)
    with closing(simulated_target(scenario, seed, observers, digested=digested)) as target:
        report = run(scenario, target, seed, on_output, on_state, until_s)
        try:
            target.close()
        except InvariantBroken as broken:
            _report_violation(report, broken.violation)
    report.logs = target.logs()
    report.virtual_s = target.now()
    report.first_checked = target.first_checked
    report.checked.invariants = len(report.first_checked)
    return report

"""Runs one scenario as `raftsim run` does: live or simulated, with a summary and an optional trace."""

from collections.abc import Callable
from math import isinf

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.runner import ScenarioRunner
from raftsim.scenario.steps.run_context import Line, OnState
from raftsim.scenario.steps.run_report import Report
from raftsim.trace.timeline.figures_text import summary


def run_scenario(
    scenario: Scenario,
    seed: int,
    options: RunOptions,
    emit: Callable[[Line], None],
    on_state: OnState | None,
    runner: ScenarioRunner,
) -> Report:
    """Run a scenario once, calling `emit` with each line of output as soon as it's available.

    `runner` simulates the scenario, and must have `options.mutant` injected. The caller handles `options.report`.
    """
    report = _run(scenario, seed, options, emit, on_state, runner)
    report.story = f"{summary(report.figures)} {report.caveat}".strip()
    return report


def _run(
    scenario: Scenario,
    seed: int,
    options: RunOptions,
    emit: Callable[[Line], None],
    on_state: OnState | None,
    runner: ScenarioRunner,
) -> Report:
    until_s = _time_limit_s(scenario, seed, options)
    if options.live:
        from raftsim.scenario.live_runner import run_live  # noqa: PLC0415 - needs processes, which browsers lack

        return run_live(scenario, seed, options.slack, emit, on_state, until_s)
    if options.trace is not None:
        try:
            return run_traced(scenario, seed, emit, options.trace, runner, options.mutant, on_state, until_s)
        except OSError as error:
            raise Failure(f"can't write the trace to {options.trace}: {error.strerror}", code=BAD_INPUT) from None
    return runner(scenario, seed, emit, (), on_state, until_s, digested=options.digested)


def _time_limit_s(scenario: Scenario, seed: int, options: RunOptions) -> float:
    if isinf(options.until_timeouts):
        return options.until_s
    return options.until_timeouts * resolve_vary(scenario, seed).cluster.settings.election_timeout_min_s

"""Runs one scenario as `raftsim run` does: live or simulated, with a summary and an optional trace."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.run_summary import RunSummarizer
from raftsim.scenario.runner import ScenarioRunner
from raftsim.scenario.steps.run_context import Line, OnOutput, OnState
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.server_config import Observer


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
    summarizer = RunSummarizer()
    report = _run_observed(scenario, seed, options, emit, on_state, runner, summarizer)
    report.story = summarizer.summarize(report)
    return report


def _run_observed(
    scenario: Scenario,
    seed: int,
    options: RunOptions,
    emit: Callable[[Line], None],
    on_state: OnState | None,
    runner: ScenarioRunner,
    summarizer: RunSummarizer,
) -> Report:
    def observe_state(now_s: float, line: int, view: ObservedState) -> None:
        summarizer.on_state(now_s, line, view)
        if on_state is not None:
            on_state(now_s, line, view)

    if options.live:
        from raftsim.scenario.live_runner import run_live  # noqa: PLC0415 - needs processes, which browsers lack

        return run_live(scenario, seed, options.slack, emit, observe_state, options.until_s)

    def run_with_summarizer(
        scenario: Scenario,
        seed: int,
        on_output: OnOutput,
        observers: Iterable[Observer] = (),
        *args: Any,
        **kwargs: Any,
    ) -> Report:
        return runner(scenario, seed, on_output, [*observers, summarizer], *args, **kwargs)

    if options.trace is not None:
        try:
            return run_traced(
                scenario, seed, emit, options.trace, run_with_summarizer, options.mutant, on_state, options.until_s
            )
        except OSError as error:
            raise Failure(f"can't write the trace to {options.trace}: {error.strerror}", code=BAD_INPUT) from None
    return run_with_summarizer(scenario, seed, emit, (), on_state, options.until_s, digested=options.digested)

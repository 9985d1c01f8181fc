"""Runs one scenario with the options of `raftsim run`: live or simulated, with a mutant, a trace, or a report."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from tempfile import TemporaryDirectory
from typing import Any

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.bughunt.mutants import run_with_mutant
from raftsim.bughunt.single_run.run_summary import RunSummarizer
from raftsim.bughunt.single_run.scenario_report import build_report
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.steps.run_context import Line, OnOutput, OnState
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.server_config import Observer


def run_scenario(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], on_state: OnState | None = None
) -> Report:
    """Run a scenario once, calling `emit` with each line of output as soon as it's available.

    If `options.report` is set, this also fills in `report.page`. For a simulated run, the page is built from a trace of
    the run.
    """
    if options.report is None:
        return _run_summarized(scenario, seed, options, emit, on_state)
    lines: list[Line] = []

    def record_line(line: Line) -> None:
        lines.append(line)
        emit(line)

    with TemporaryDirectory(prefix="raftsim-") as directory:
        if not (options.live or options.trace):
            options = replace(options, trace=f"{directory}/trace.jsonl.gz")
        report = _run_summarized(scenario, seed, options, record_line, on_state)
        report.page = build_report(scenario, report, options, lines)
    return report


def _run_summarized(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], on_state: OnState | None
) -> Report:
    summarizer = RunSummarizer()
    report = _run_observed(scenario, seed, options, emit, on_state, summarizer)
    report.story = summarizer.summarize(report)
    return report


def _run_observed(
    scenario: Scenario,
    seed: int,
    options: RunOptions,
    emit: Callable[[Line], None],
    on_state: OnState | None,
    summarizer: RunSummarizer,
) -> Report:
    def observe_state(now_s: float, line: int, view: ObservedState) -> None:
        summarizer.on_state(now_s, line, view)
        if on_state is not None:
            on_state(now_s, line, view)

    if options.live:
        from raftsim.scenario.live_runner import run_live  # noqa: PLC0415 - needs processes, which browsers lack

        return run_live(scenario, seed, options.slack, emit, observe_state, options.until_s)
    runner = run_with_mutant.mutant_runner(options.mutant)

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

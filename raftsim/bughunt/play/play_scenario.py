"""Runs one scenario with the options of `raftsim run`: live or simulated, with a mutant, a trace, or a report.

This module imports the simulator, so commands import it after `use_compiled_form`. It imports the code for traces and
reports only if a run needs it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.bughunt.play.run_story import RunSummarizer
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.runner import Play, Tell, play_live, play_simulated
from raftsim.scenario.steps.run_context import Line, Look
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.server_config import Observer


def play(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], look: Look | None = None
) -> Report:
    """Run a scenario once, calling `emit` with each line of output as soon as it's available.

    If `options.report` is set, this also fills in `report.page`. For a simulated run, the page is built from a trace of
    the run.
    """
    if options.report is None:
        return _play(scenario, seed, options, emit, look)
    from tempfile import TemporaryDirectory

    from raftsim.bughunt.play.scenario_report import build_report

    lines: list[Line] = []

    def record_line(line: Line) -> None:
        lines.append(line)
        emit(line)

    with TemporaryDirectory(prefix="raftsim-") as directory:
        if not (options.live or options.trace):
            options = replace(options, trace=f"{directory}/trace.jsonl.gz")
        report = _play(scenario, seed, options, record_line, look)
        report.page = build_report(scenario, report, options, lines)
    return report


def _play(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], look: Look | None
) -> Report:
    summarizer = RunSummarizer()
    report = _play_observed(scenario, seed, options, emit, look, summarizer)
    report.story = summarizer.summarize(report)
    return report


def _play_observed(
    scenario: Scenario,
    seed: int,
    options: RunOptions,
    emit: Callable[[Line], None],
    look: Look | None,
    summarizer: RunSummarizer,
) -> Report:
    def observe_state(now_s: float, line: int, view: ObservedState) -> None:
        summarizer.look(now_s, line, view)
        if look is not None:
            look(now_s, line, view)

    if options.live:
        return play_live(scenario, seed, options.slack, emit, observe_state, options.until_s)
    play: Play = play_simulated
    if options.mutant:  # imported lazily, because the mutant catalog is slow to load
        from raftsim.bughunt.mutants import run_with_mutant

        play = run_with_mutant.player(options.mutant)

    def player(
        scenario: Scenario, seed: int, tell: Tell, observers: Iterable[Observer] = (), *args: Any, **kwargs: Any
    ) -> Report:
        return play(scenario, seed, tell, [*observers, summarizer], *args, **kwargs)

    if options.trace is not None:
        from raftsim.scenario.record_replay import play_traced

        try:
            return play_traced(scenario, seed, emit, options.trace, player, options.mutant, look, options.until_s)
        except OSError as error:
            raise Failure(f"can't write the trace to {options.trace}: {error.strerror}", code=BAD_INPUT) from None
    return player(scenario, seed, emit, (), look, options.until_s, digested=options.digested)

"""Runs several simulated scenarios in parallel, as in `raftsim run all`."""

import os
from collections.abc import Iterator, Sequence

from raftsim.base.worker_pool import processes
from raftsim.cli.scenario_runs import run_with_options
from raftsim.scenario.language.load import parse
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report


def run_in_parallel(
    scenarios: Sequence[Scenario], options: RunOptions
) -> Iterator[tuple[Scenario, Report, list[Line]]]:
    """Run simulated scenarios with one process per core, and yield the results in the order of `scenarios`."""
    with processes(min(os.cpu_count() or 1, len(scenarios))) as pool:
        texts = [(scenario.text, scenario.file) for scenario in scenarios]
        seeds = [options.draw_seed(scenario) for scenario in scenarios]
        runs = pool.map(_run_text, texts, seeds, [options] * len(scenarios))
        for scenario, (report, lines) in zip(scenarios, runs, strict=True):
            yield scenario, report, lines


def _run_text(source: tuple[str, str], seed: int, options: RunOptions) -> tuple[Report, list[Line]]:
    """Run one scenario in a worker process. The worker gets the text because a Scenario can't be pickled."""
    lines: list[Line] = []
    return run_with_options(parse(*source), seed, options, lines.append), lines

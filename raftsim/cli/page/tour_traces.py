"""Simulates the runs listed in `web/tour_runs.py`, injecting a mutant where a run calls for one."""

from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from raftsim.base.data_files import bundled_directory
from raftsim.scenario.language.load import load
from raftsim.scenario.library import DIRECTORY
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.run_options import LECTURE_SEED
from raftsim.scenario.runner import ScenarioRunner, run_simulated
from raftsim.scenario.steps.run_report import Report
from raftsim.web.tour_runs import TOUR, run_names, scenario_and_mutant


@cache
def tour_trace(name: str) -> bytes | None:
    """Return the trace of the named run, or None if there's no such run.

    Raises OSError if the trace can't be written.
    """
    if name not in run_names():
        return None
    scenario, mutant = scenario_and_mutant(name)
    file = f"{scenario}.yaml"
    path = TOUR / file if (TOUR / file).exists() else bundled_directory(DIRECTORY) / file
    loaded = replace(load(str(path)), file=file)  # Don't leak local paths into a published site.
    runner = _mutant_runner(mutant) if mutant else run_simulated
    with TemporaryDirectory(prefix="raftsim-tour-") as directory:
        trace = Path(directory) / "run.jsonl"
        run_traced(loaded, LECTURE_SEED, lambda _: None, str(trace), runner, mutant)
        return trace.read_bytes()


def _mutant_runner(mutant: str) -> ScenarioRunner:
    """Return a function that runs a scenario with a mutant, continuing past the violation to show its effects.

    The returned report still contains the violation.
    """
    from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage, runner_in  # noqa: PLC0415 - only for a mutant

    copy = MutatedPackage(mutant)  # This copy is never closed, so that no other run can reuse it.

    def run_twice(scenario: Scenario, seed: int, *args: Any, **kwargs: Any) -> Report:
        report = runner_in(copy)(scenario, seed, lambda _: None)
        copy.module("scenario.simulated.sim_target").SimTarget.stops_at_violation = False
        runner_in(copy)(scenario, seed, *args, **kwargs)
        return report

    return run_twice

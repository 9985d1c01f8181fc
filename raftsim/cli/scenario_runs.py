"""Runs a scenario for `raftsim run`, loading the reports or the mutants only if an option needs them."""

from collections.abc import Callable

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.runner import ScenarioRunner, run_simulated
from raftsim.scenario.single_run import run_scenario
from raftsim.scenario.steps.run_context import Line, OnState
from raftsim.scenario.steps.run_report import Report


def run_with_options(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], on_state: OnState | None = None
) -> Report:
    if options.report is not None:
        from raftsim.bughunt.single_run.scenario_report import run_with_report  # noqa: PLC0415 - only for -report

        return run_with_report(scenario, seed, options, emit, on_state)
    runner: ScenarioRunner = run_simulated
    if options.mutant:
        from raftsim.bughunt.mutants.run_with_mutant import mutant_runner  # noqa: PLC0415 - only for -mutant

        runner = mutant_runner(options.mutant)
    return run_scenario(scenario, seed, options, emit, on_state, runner)

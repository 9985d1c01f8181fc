"""`raftsim check`: checks scenario files for errors."""

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.quoting import escaped
from raftsim.bughunt.plans.plan_file import read_plan
from raftsim.bughunt.single_run.plan_runner import check_plan
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.arguments.scenario_arguments import product_option
from raftsim.cli.printing.results import INDENT
from raftsim.cli.printing.terminal import Style, show, styled
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.live.on_product import product_of
from raftsim.scenario.load_by_name import bad_input, load_one, skip_reasons
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.old_protocols import protocol_problem
from raftsim.scenario.steps.scenario_parts import runs_commands
from raftsim.scenario.tiers import tier_problem


@command(
    "check",
    ("Check that a file is a valid scenario", "raftsim check my.yaml"),
    ("Check that it can run on real etcd servers", "raftsim check my.yaml -on=etcd"),
    usage_code=BAD_INPUT,
)
@click.argument("file", nargs=-1, required=True, shell_complete=scenario_completion.scenarios)
@product_option("Also check that each scenario can run on")
def check(*, file: tuple[str, ...], on: str) -> None:
    """Check scenario files for errors without running their steps.

    Each error is reported with its line and column.

    Only check files that you trust, because a check can run their code. It executes the top level of a Python scenario.
    If a scenario or a swarm plan specifies a 'machine', it imports that state machine and calls its code.

    The exit code is 0 if every file is valid and, with -on, can run on that product. Otherwise, it's 2.
    """
    problems = []
    for name in file:
        try:
            if not on and (saved := read_plan(name)):
                check_plan(saved)
                _show_valid(name, f"swarm plan for the {saved.plan.tier} tier")
                continue
            scenario = load_one(name)
        except Failure as error:
            problems += str(error).splitlines()
            continue
        except BadScenario as error:
            problems += error.lines()
            continue
        if not on and (reason := protocol_problem(scenario)):
            _show_valid(scenario.file, f"but {reason}")
            continue
        if reason := _problem(name, scenario, on):
            problems.append(f"{scenario.file}: error: {reason}")
            continue
        count = len(scenario.steps)
        noun = "step" if count == 1 else "steps"
        contents = f"{count} {noun}" if scenario.program is None else "Python program"
        _show_valid(scenario.file, f"{contents}, {_modes(scenario, on)}")
    if problems:
        raise bad_input(problems, "see 'raftsim guide scenario-language' for the syntax")


def _problem(name: str, scenario: Scenario, on: str) -> str:
    """Return why a valid scenario can't run on the product, or anywhere if there isn't one."""
    if on:
        return skip_reasons([name], on).get(name, "")
    if not runs_commands(scenario):
        return tier_problem(scenario)
    keys = only_simulated(scenario)
    return f"'exec' requires -live, which doesn't support {', '.join(keys)} (virtual time only)" if keys else ""


def _show_valid(file: str, details: str) -> None:
    show(f"{escaped(file)}: {styled('ok', Style.GOOD)}, {details}", hanging=INDENT)


def _modes(scenario: Scenario, on: str) -> str:
    if on:
        caveat = "" if scenario.program is None else " (its steps are only checked when they run)"
        return f"runs on {product_of(on).name}{caveat}"
    if runs_commands(scenario):
        return "runs only with -live (uses exec)"
    keys = only_simulated(scenario)
    return f"runs only in virtual time (uses {', '.join(keys)})" if keys else "runs in virtual time or with -live"

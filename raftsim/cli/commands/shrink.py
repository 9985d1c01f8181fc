"""`raftsim shrink`: reduces a failing run to the smallest scenario it can find that fails the same check."""

import json
import sys
from pathlib import Path
from typing import Any, Final, TextIO

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.phrases import counted
from raftsim.base.tiers import Tier
from raftsim.bughunt.shrink.budget import Budget
from raftsim.bughunt.shrink.shrink_subject import shrink_subject
from raftsim.bughunt.shrink.shrinker import DoesNotFail
from raftsim.bughunt.shrink.shrunk_file import SEEDS, Result
from raftsim.check.violation import violation_message
from raftsim.cli.arguments import (
    machine_arguments,
    scenario_arguments,
    scenario_completion,
)
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.machine_arguments import machine_option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file
from raftsim.cli.arguments.scenario_arguments import mutant_option, set_option, tier_option
from raftsim.cli.arguments.sweep_arguments import load_subject
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import result_line, suggestion
from raftsim.cli.printing.terminal import wrapped
from raftsim.scenario.language.load import PROGRAM
from raftsim.scenario.library import scenario_files
from raftsim.scenario.run_options import MAX_SEED

SHRUNK: Final = 0
NO_RESULT: Final = 3
INTERRUPTED: Final = 130
MAX_RUNS: Final = 1_000_000


@command(
    "shrink",
    ("Shrink a scenario that fails with seed 7", "raftsim shrink too-much.yaml -seed=7 -o small.yaml"),
    ("Reduce a failing swarm seed to a short scenario", "raftsim shrink swarm -seed=25 -o small.yaml"),
    (
        "Find the steps that trigger a known bug",
        "raftsim shrink swarm -seed=10 -storm=4s -mutant=count-own-unsynced",
    ),
    ("Stop after 200 runs and show the best result so far", "raftsim shrink too-much.yaml -seed=7 -budget=200"),
    usage_code=BAD_INPUT,
)
@click.argument("subject", metavar="SCENARIO|swarm", shell_complete=scenario_completion.subjects)
@number_option("seed", 0, MAX_SEED, required=True, help="The seed of the failing run.")
@option(
    "storm",
    value="DURATION",
    help="With swarm, how long faults are injected. Use the sweep's value. Default: 1m, or 20s for agents.",
)
@set_option
@tier_option
@mutant_option
@machine_option
@option("o", dest="file", value="FILE", default="", help="Write the scenario to FILE instead of standard output.")
@number_option(
    "budget",
    1,
    MAX_RUNS,
    value="RUNS",
    default=2000,
    help="Stop after this many runs and output the smallest scenario found.",
)
@option("json", dest="as_json", help="Output the result as JSON.")
def shrink(
    *,
    subject: str,
    seed: int,
    storm: str | None,
    set: tuple[str, ...],
    tier: Tier | None,
    mutant: str,
    machine: str,
    file: str,
    budget: int,
    as_json: bool,
) -> int:
    """Reduce a failing run to a minimal scenario that fails the same way.

    raftsim removes steps, servers, settings, and clients, and shortens durations, for as long as the failure persists.
    That means the same invariant is still violated, or the same condition still fails with the same faults and the same
    amount of time. Comments at the top of the result describe the failure and how many of 20 seeds fail the same way.

    The result is a swarm plan instead if you shrink a plan file or the agent tier's swarm, or if no scenario reproduces
    the swarm's failure. 'raftsim run' accepts both.

    With -mutant, the result passes when the mutant isn't injected.

    The exit code is 0 if there's a result (even if the budget ran out), 2 for invalid input, 3 if the run passes with
    this seed, and 130 after Ctrl-C, which outputs the smallest result found so far.
    """
    scenario_arguments.check_mutant(mutant)
    machine_arguments.check_machine(machine)
    target = load_subject(subject, storm, mutant, machine, tier, set)
    OutputFiles(scenario_files([subject])).add("o", file)
    runs = Budget(budget)
    if getattr(target, "file", "").endswith(PROGRAM):
        raise Failure(
            f"{subject}: Python scenarios can't be shrunk because they have no steps to remove", code=BAD_INPUT
        )
    try:
        with Progress() as progress:
            result = shrink_subject(target, seed, file, runs, show=progress.show, hint=progress.note)
    except DoesNotFail as error:
        raise Failure(f"{subject}: {error}", code=NO_RESULT) from None
    interrupted = result.failing is None
    complete = not (interrupted or runs.exhausted)
    document = {**result.plain(), "runs": runs.done, "complete": complete} if as_json else None
    summary_stream = sys.stdout if file else sys.stderr
    summary = _summary(result, runs, summary_stream, interrupted=interrupted)
    _show(result, summary, document, file)
    return INTERRUPTED if interrupted else SHRUNK


def _summary(result: Result, runs: Budget, stream: TextIO, *, interrupted: bool) -> str:
    if interrupted:
        status = "STOPPED"
    elif runs.exhausted:
        status = "SPENT"
    else:
        status = "SHRUNK"
    names_check = result.reason.startswith(violation_message(result.failed_check, ""))
    failure = result.reason if names_check else f"{result.failed_check}: {result.reason}"
    margin = " " * (len(status) + 2)
    reduction = f"from {counted(result.original_steps, 'step')} to {result.steps} in {counted(runs.done, 'run')}"
    lines = [result_line(status, reduction, stream=stream), wrapped(margin + failure, stream=stream)]
    if result.failing is not None:
        lines.append(f"{margin}{result.failing} of {SEEDS} seeds fail the same way")
    return "\n".join([*lines, suggestion("Replay", result.replay, stream=stream)])


def _show(result: Result, summary: str, document: dict[str, Any] | None, file: str) -> None:
    """Output the scenario and its summary.

    The scenario is written to `file` if one is given, and printed otherwise. If `document` isn't None, only that
    document is printed, as JSON.
    """
    if file:
        try:
            Path(file).write_text(result.text, encoding="utf-8")
        except OSError as error:
            raise Failure(f"-o: can't write {file}: {error.strerror}", code=BAD_INPUT) from None
    if document is not None:
        print(json.dumps(document))
        announce_file("scenario", file)
    elif file:
        print(summary)
    else:
        print(result.text, end="")
        print(summary, file=sys.stderr)

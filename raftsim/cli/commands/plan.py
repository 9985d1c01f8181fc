"""`raftsim plan`: checks whether a cluster can survive one more failure at every step of a maintenance plan."""

import shlex
import sys
from functools import partial
from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, jobs_option, number_option, option
from raftsim.cli.arguments.output_files import OutputFiles, announce_report
from raftsim.cli.arguments.scenario_arguments import do_option
from raftsim.cli.commands import plan_rehearsal
from raftsim.cli.printing import plan_output, plan_rehearsal_output, runbook_output
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import command_line
from raftsim.cli.printing.tables import show_hint, show_json
from raftsim.cli.printing.terminal import show
from raftsim.local_cluster.state_dir import state_dir
from raftsim.ops.plan import example_scenarios
from raftsim.ops.plan.assessment import assess
from raftsim.ops.plan.example_scenarios import Example
from raftsim.ops.plan.outcomes import AT_RISK, IMPOSSIBLE, OUTAGE, SAFE, UNKNOWN
from raftsim.ops.plan.plan_report import write_report
from raftsim.ops.plan.read_plan import read_plan
from raftsim.ops.plan.safe_order import suggest as suggest_order
from raftsim.ops.plan.step_safety import SimulationProgress
from raftsim.scenario.library import scenario_files

EXIT_CODES: Final = {SAFE: 0, AT_RISK: 1, OUTAGE: 1, IMPOSSIBLE: 1, UNKNOWN: 3}
SEEDS: Final = 3
MAX_ADDED_SERVERS: Final = 2  # the most servers that a suggested plan can add
MAX_SEEDS: Final = 1000


@command(
    "plan",
    ("Check a plan to replace a server", "raftsim plan mine.yaml -do='add n6; promote n6; remove n2; stop n2'"),
    ("Check a plan to restart a server", "raftsim plan mine.yaml -do='stop n2; start n2'"),
    ("Check the steps in the file and write a report", "raftsim plan mine.yaml -report=plan.html"),
    usage_code=BAD_INPUT,
)
@click.argument("scenario", metavar="FILE", shell_complete=scenario_completion.scenarios)
@do_option(help="The steps to check, such as 'stop n2; remove n2'. Default: the steps in FILE.")
@number_option("seeds", 1, MAX_SEEDS, default=SEEDS, help="Number of seeds to try when a plan appears to be safe.")
@jobs_option
@option("suggest", help="Search for a safe order of the steps, adding servers if necessary, and show its table.")
@option("runbook", help="Print the product's commands in order, with a check after each step.")
@option("on", value="PRODUCT", default="", help="Rehearse the runbook on local servers of a product, or of raftsim.")
@option(
    "out",
    value="FILE",
    default="",
    help="Write the shortest failing scenario to FILE. Default: a file in $RAFTSIM_HOME.",
)
@option(
    "report",
    value="FILE",
    help=(
        "Write an HTML report that shows the plan step by step. FILE must end in .html. The data is written to a "
        ".json file next to it."
    ),
)
@option("json", dest="as_json", help="Output the result as JSON.")
def plan(
    *,
    scenario: str,
    do: str,
    seeds: int,
    j: int,
    suggest: bool,
    runbook: bool,
    on: str,
    out: str,
    report: str | None,
    as_json: bool,
) -> int:
    """Check whether a maintenance plan is safe.

    FILE describes the cluster. You can generate it from your own cluster with 'raftsim twin'. raftsim simulates the
    plan in virtual time and, right after each step, tries every additional failure: a server crash, a broken link, or a
    lost disk. The cluster survives a failure if it acknowledges a write within 20 election timeouts.

    The first line is the worst outcome. OUTAGE means that the plan itself stops writes, and IMPOSSIBLE means that the
    cluster rejects a step. AT RISK means that one more failure can stop writes, and SAFE means that it can't. CAN'T
    TELL means that the model lacks a fact that matters, or that a step isn't verified for the product.

    For each step, the table shows the number of voters, how many are up, how many more failures the cluster can
    tolerate, and the likely write downtime with and without an additional failure. The loss of an entire zone is
    reported separately and doesn't affect the exit code. If the plan isn't safe, raftsim saves the shortest scenario
    that demonstrates the gravest problem and prints the command to reproduce it.

    A plan can use any scenario step, plus some operator shorthand. 'add n6' starts a server and adds it as a non-voter,
    and 'add n6 voter' adds it as a voter. 'restart', 'reboot', and 'upgrade' stop and start each server in turn. You
    can also use 'replace n2 with n6', 'leave n2', and 'wait 10s'. Files from 'raftsim twin' record the product, so each
    step is simulated the way that product performs it.

    With -runbook, raftsim prints a runbook for the safe order if it suggests one, or otherwise for the plan.

    With -on, raftsim carries out that runbook on real servers that it starts on this machine, and reports any
    difference from the prediction. A step that goes worse than predicted makes the plan unsafe.

    The exit code is 0 if the plan is safe, 1 if it's unsafe or impossible, 2 for invalid input, and 3 if raftsim
    can't tell.
    """
    loaded = read_plan(scenario, do, partial(show_hint, even_if_piped=True))
    outputs = OutputFiles(scenario_files([scenario]))
    outputs.add_report(report)
    outputs.add("out", out)
    programs = None
    if on:
        programs = plan_rehearsal.programs_for(on, loaded)
    with Progress() as progress:
        assess_plan = partial(
            assess,
            seeds=range(seeds),
            workers=j,
            progress=partial(_show_progress, progress),
        )
        assessment = assess_plan(loaded)
        is_unsafe = assessment.outcome not in (SAFE, UNKNOWN)
        suggestion = suggest_order(loaded, assess_plan, MAX_ADDED_SERVERS if suggest else 0) if is_unsafe else None
        failure = example_scenarios.shortest_failure(assessment)
    file = "" if failure is None else _write(failure, out)
    seed = 0 if failure is None else failure.seed
    rehearsal = plan_rehearsal.run(programs, assessment, suggestion) if programs else None
    if as_json:
        extra_keys = runbook_output.plain(assessment, suggestion) if runbook else {}
        extra_keys |= {"rehearsal": plan_rehearsal_output.plain(rehearsal)} if rehearsal else {}
        show_json({**plan_output.plain(assessment, suggestion), **extra_keys, "scenario": file, "seed": seed})
    else:
        prediction = plan_output.text(assessment, suggestion, detailed=suggest)
        print(plan_rehearsal_output.with_prediction(rehearsal, prediction, assessment) if rehearsal else prediction)
        if runbook:
            print(f"\n{runbook_output.text(assessment, suggestion)}")
        if file:
            print("\nTo reproduce this failure, run:")
            print(command_line(f"raftsim run {shlex.quote(file)} -seed={seed}"))
    if report is not None:
        write_report(report, assessment, suggestion.order if suggestion else None, failure)
        announce_report(report, as_json=as_json)
    code = EXIT_CODES[assessment.outcome]
    return plan_rehearsal.exit_code(rehearsal, code) if on else code


def _show_progress(progress: Progress, status: SimulationProgress) -> None:
    text = f"checked {status.done:,}/{status.total:,} states, simulated {status.failures:,} failures"
    progress.show_bar(status.done, status.total, text, always=status.done == status.total)


def _write(example: Example, out: str) -> str:
    """Write the scenario to `out`, or to the state directory by default.

    Returns the path, or an empty string if the file can't be written.
    """
    path = Path(out) if out else state_dir() / "plans" / f"{example.name}.yaml"
    try:
        if not out:
            path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(example.text, encoding="utf-8")
    except OSError as error:
        show(f"Can't save the replay to {path}: {error.strerror}", stream=sys.stderr)
        return ""
    return str(path)

"""`raftsim inevitable`: finds the last point at which a failing run could still have passed."""

import json
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.tiers import AGENT
from raftsim.bughunt.mutants.run_with_mutant import mutant_runner, package
from raftsim.bughunt.shrink.inevitable import SKIP_STEPS, BranchPoint, Search
from raftsim.bughunt.shrink.shrinker import DoesNotFail
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.scenario_arguments import check_mutant, mutant_option
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import trace_event
from raftsim.cli.printing.terminal import Style, show, styled, wrapped
from raftsim.scenario.language.load import PROGRAM
from raftsim.scenario.language.overrides import with_resolved_machine_path
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.run_options import MAX_SEED
from raftsim.trace.cause_chain import read_records
from raftsim.trace.sentences import event_line
from raftsim.trace.server_names import Names

FOUND, NO_FAILURE = 0, 3
_INDENT: Final = " " * 18
_NEVER_AVOIDABLE: Final = f"{_INDENT}Every continuation failed, even from the very start."
_MAX_EVENTS: Final = 8  # maximum number of simultaneous events to show


@command(
    "inevitable",
    ("Find the last point at which a failure was avoidable", "raftsim inevitable too-much.yaml -seed=7"),
    ("Do the same with a mutant", "raftsim inevitable figure-8 -seed=1 -mutant=commit-prior-term"),
    usage_code=BAD_INPUT,
)
@click.argument("scenario", shell_complete=scenario_completion.scenarios)
@number_option("seed", 0, MAX_SEED, required=True, help="The seed of the failing run.")
@mutant_option
@option("json", dest="as_json", help="Output the result as JSON.")
def inevitable(*, scenario: str, seed: int, mutant: str, as_json: bool) -> int:
    """Find the point of no return in a failing run.

    raftsim replays the run up to a given point and then continues it 16 times with different random delays, message
    losses, and election timeouts. Half of these continuations skip the remaining steps. If any of them passes, the
    failure was still avoidable at that point. A binary search finds the last such point, and the events on either side
    of it are printed.

    The result isn't a proof, because the search can miss an unlikely way to pass. The same input always gives the same
    result.

    The exit code is 0 if there's a result (even if the run could never have passed), 2 for invalid input, 3 if the run
    passes with this seed, and 130 after Ctrl-C.
    """
    check_mutant(mutant)
    (loaded,) = load_all([scenario], live=False)
    if loaded.file.endswith(PROGRAM):
        raise Failure(
            f"{scenario}: Python scenarios aren't supported because they have no steps to skip", code=BAD_INPUT
        )
    if loaded.tier == AGENT:
        raise Failure(f"{scenario}: only runs in the protocol tier can branch. Remove 'tier: agent'", code=BAD_INPUT)
    with failing(DoesNotFail, scenario, code=NO_FAILURE), Progress() as progress:
        run_branch = package(mutant).module("bughunt.shrink.branched_run").run_branch
        search = Search(with_resolved_machine_path(loaded.text, loaded.file), seed, run_branch, progress.show)
        points = search.run()
    if as_json:
        print(json.dumps(_to_json(search, points)))
    else:
        with_mutant = f", mutant {mutant}" if mutant else ""
        show(f"{styled(loaded.name, Style.BOLD)} (seed {seed}{with_mutant}): {search.failed.reason}")
        print("\n".join(_describe(loaded, seed, mutant, *points) if points else [wrapped(_NEVER_AVOIDABLE)]))
        show(f"Based on {search.runs} runs. This isn't a proof: the search may have missed an unlikely way to pass.")
    return FOUND


def _to_json(search: Search, points: tuple[BranchPoint, BranchPoint] | None) -> dict[str, object]:
    last, doomed = points or (None, None)
    return {
        "schema": "raftsim.inevitable/1",
        "failed_check": search.failed.failed_check,
        "reason": search.failed.reason,
        "last": last and last.events,
        "way": last and last.continuation,
        "without": doomed and doomed.events,
        "runs": search.runs,
    }


def _describe(scenario: Scenario, seed: int, mutant: str, last: BranchPoint, doomed: BranchPoint) -> Iterator[str]:
    """Yield the events between the two points, and how the run could still have passed from the first."""
    with TemporaryDirectory(prefix="raftsim-inevitable-") as directory:
        trace = str(Path(directory) / "run.jsonl")
        run_traced(scenario, seed, lambda _: None, trace, mutant_runner(mutant), mutant)
        names = Names.of(trace)
        records = read_records(trace, range(last.events, doomed.events + 1))
    before, *after = (trace_event(event_line(record, names)) for record in records.values())
    condition = (
        "if the remaining steps are skipped"
        if last.continuation == SKIP_STEPS
        else "with the same steps but different random numbers"
    )
    yield before
    yield wrapped(styled(f"The run can still pass from here {condition}.", Style.GOOD), indent=_INDENT)
    yield from after[:_MAX_EVENTS]
    if len(after) > _MAX_EVENTS:
        yield f"{_INDENT}… and {len(after) - _MAX_EVENTS} more at the same time"
    yield wrapped(styled("From this point on, every continuation failed.", Style.BAD), indent=_INDENT)

"""`raftsim shrink`: reduces a run that fails to the smallest scenario found that fails by the same judge."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import ceil
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.file_arguments import refuse_input_as_output
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.commands.sweep import subject_of
from raftsim.cli.printing.tables import Progress
from raftsim.cli.runs import scenario_arguments
from raftsim.cli.runs.compiled_form import use_compiled_form
from raftsim.cli.runs.scenario_arguments import MAX_SEED, machine_option, mutant_option, text_from_here

if TYPE_CHECKING:
    from raftsim.bughunt.shrink.shrinker import Budget, Shrinker
    from raftsim.bughunt.shrink.shrunk_file import Result
    from raftsim.bughunt.sweep.subjects import Story, Swarm

SHRUNK, NOTHING, INTERRUPTED = 0, 3, 130
MAX_RUNS: Final = 1_000_000


@command(
    "shrink",
    ("Shrink a scenario that fails with seed 7", "raftsim shrink too-much.yaml -seed=7 -o small.yaml"),
    ("Tell a failing seed of the swarm as a scenario", "raftsim shrink swarm -seed=25 -o small.yaml"),
    (
        "Find the steps that trigger a known bug",
        "raftsim shrink swarm -seed=5 -storm=4s -mutant=count-own-unsynced",
    ),
    ("See the result as it is after 200 runs", "raftsim shrink too-much.yaml -seed=7 -budget=200"),
    usage_code=BAD_INPUT,
)
@click.argument("subject", metavar="SCENARIO|swarm", shell_complete=shell_completion.subjects)
@number_option("seed", 0, MAX_SEED, required=True, help="The seed that fails.")
@option("storm", value="DURATION", help="With swarm: how long its faults last, as the sweep was told. Default: 1m.")
@mutant_option
@machine_option
@option("o", dest="file", value="FILE", default="", help="Write the scenario to FILE instead of standard output.")
@number_option(
    "budget", 1, MAX_RUNS, value="RUNS", default=2000, help="Stop after so many runs, with the smallest found."
)
@option("json", dest="as_json", help="Output the result as JSON.")
def shrink(
    *, subject: str, seed: int, storm: str | None, mutant: str, machine: str, file: str, budget: int, as_json: bool
) -> int:
    """Reduce a failing run to the smallest scenario that fails in the same way.

    The command removes steps, servers, settings and clients, and shortens times, as long as the same invariant is
    violated, or the same condition fails with the same faults and as much time. It first converts a run of the swarm
    into a scenario. Comments at the top of the result list the events of the run, and how many of 20 seeds fail in this
    way.

    With -mutant the result passes without the bug.

    The exit code is 0 when there is a result (also after the whole budget), 2 for bad input, 3 when the run passes with
    this seed or cannot be converted into a scenario, 130 after Ctrl-C, with the smallest scenario found so far.
    """
    use_compiled_form([subject], mutant)
    from raftsim.bughunt.shrink.shrink_swarm import NoScenario
    from raftsim.bughunt.shrink.shrinker import Budget, DoesNotFail, Spent
    from raftsim.bughunt.shrink.shrunk_file import SEEDS, result_of
    from raftsim.scenario.language.load import PROGRAM

    scenario_arguments.check_mutant(mutant)
    scenario_arguments.check_machine(machine)
    refuse_input_as_output([subject], {"o": file})
    chosen, runs = subject_of(subject, storm, mutant, machine), Budget(budget)
    if getattr(chosen, "file", "").endswith(PROGRAM):
        raise Failure(f"{subject}: a program has no steps that could be left out", code=BAD_INPUT)
    try:
        with Progress() as progress:
            shrinker, ended = _shrink(chosen, seed, runs, progress)
    except (DoesNotFail, NoScenario) as nothing:
        raise Failure(f"{subject}: {nothing}", code=NOTHING) from None
    except Spent:
        raise Failure(f"{subject}: {budget} runs are too few to see it fail again", code=NOTHING) from None
    failing = None if ended == INTERRUPTED else shrinker.seeds(SEEDS)
    result = result_of(shrinker, file or f"{shrinker.best.document['name']}.yaml", failing)
    complete = not (ended or runs.spent)
    plain = {**result.plain(), "runs": runs.done, "complete": complete} if as_json else None
    _show(result, _summary(result, len(shrinker.start["steps"]), runs, ended), plain, file)
    return ended


def _shrink(subject: Swarm | Story, seed: int, runs: Budget, progress: Progress) -> tuple[Shrinker, int]:
    """Search for the smallest scenario. Returns the shrinker, which has the result, and the exit code."""
    from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
    from raftsim.bughunt.shrink.shrink_swarm import first_that_replays, restart_scenario
    from raftsim.bughunt.shrink.shrinker import DoesNotFail, Shrinker
    from raftsim.bughunt.sweep.subjects import Swarm
    from raftsim.sim.reference_machine import EQUAL_ANSWERS

    ended, runner = SHRUNK, CandidateRunner(subject.mutant)
    if isinstance(subject, Swarm):
        recording = runner.record(seed, subject.storm_s, subject.machine)
        if recording.judge == EQUAL_ANSWERS:
            with suppress(DoesNotFail):
                simple = Shrinker(restart_scenario(f"swarm-{seed}", subject.machine), 0, runner, runs, progress.show)
                if simple.first.judge == EQUAL_ANSWERS:
                    return simple, _run(simple.run)
        storm_s = min(subject.storm_s, ceil(recording.end_s))
        record = partial(runner.record, storm_s=storm_s, machine=subject.machine)
        acts = first_that_replays(recording, seed, record, runner, runs, progress.show)
        if acts.seed != seed:
            progress.hint(f"Seed {seed} fails by a coincidence. This is -seed={acts.seed} -storm={storm_s:g}s instead.")
        ended = _run(acts.run)
        text, seed = acts.scenario()
    else:
        text = text_from_here(subject.text, subject.file)
    shrinker = Shrinker(text, seed, runner, runs, progress.show)
    return shrinker, ended or _run(shrinker.run)


def _run(search: Callable[[], object]) -> int:
    """Run a search and return the exit code. After Ctrl-C the shrinker keeps its best result."""
    try:
        search()
    except KeyboardInterrupt:
        return INTERRUPTED
    return SHRUNK


def _summary(result: Result, steps: int, runs: Budget, ended: int) -> str:
    word = "STOPPED" if ended == INTERRUPTED else "SPENT" if runs.spent else "SHRUNK"
    lines = [
        f"{word}  {steps} steps to {result.steps}, in {runs.done:,} runs",
        f"{'':{len(word)}}  {result.judge}: {result.reason}",
    ]
    if result.failing is not None:
        from raftsim.bughunt.shrink.shrunk_file import SEEDS

        lines.append(f"{'':{len(word)}}  {result.failing} of {SEEDS} seeds fail so")
    return "\n".join([*lines, f"Replay: {result.replay}"])


def _show(result: Result, summary: str, plain: dict[str, Any] | None, file: str) -> None:
    """Write the scenario to `file`, or print it. Then print the summary, or with `plain` that as JSON alone."""
    if file:
        try:
            Path(file).write_text(result.text, encoding="utf-8")
        except OSError as error:
            raise Failure(f"-o: {file} cannot be written: {error.strerror}", code=BAD_INPUT) from None
    if plain is not None:
        print(json.dumps(plain))
    elif file:
        print(summary)
    else:
        print(result.text, end="")
        print(summary, file=sys.stderr)

"""`raftsim sweep`: runs a scenario or the swarm with many seeds."""

import sys
import time
from collections.abc import Sequence
from concurrent.futures import BrokenExecutor
from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.base.phrases import counted
from raftsim.base.report_kinds import REPORT_DATA, data_file
from raftsim.base.tiers import AGENT, Tier
from raftsim.bughunt.sweep import saved_state, seed_result, sweep_output
from raftsim.bughunt.sweep.seed_result import FAILED
from raftsim.bughunt.sweep.sweep_job import SweepJob, open_executor
from raftsim.bughunt.sweep.sweep_report import endangered_reports, write_sweep_report
from raftsim.cli.arguments import (
    machine_arguments,
    scenario_arguments,
    scenario_completion,
)
from raftsim.cli.arguments.go_style_options import command, jobs_option, option
from raftsim.cli.arguments.machine_arguments import machine_option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file, announce_report
from raftsim.cli.arguments.scenario_arguments import mutant_option, tier_option
from raftsim.cli.arguments.sweep_arguments import load_subject, parse_seeds
from raftsim.cli.printing.compile_hint import compile_hint
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.sweep_summary import summary_lines
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import show
from raftsim.cli.process_setup import wants_compiled_build
from raftsim.compiled import import_hook
from raftsim.local_cluster.state_dir import state_dir
from raftsim.scenario.library import scenario_files

PASS: Final = 0
VIOLATED: Final = 1
VACUOUS: Final = 3
WORKERS_FAILED: Final = 4
INTERRUPTED: Final = 130
KEEP: Final = ("failures", "all", "none")
_NAMED_RESULTS: Final = 20


@command(
    "sweep",
    ("Run 100 fully randomized simulations", "raftsim sweep swarm"),
    ("Search for a seed that makes a scenario fail", "raftsim sweep leader-crash -seeds=0..9999"),
    ("Look for bugs in a custom state machine", "raftsim sweep swarm -machine=tickets.py:Tickets"),
    ("Write a report on the failures", "raftsim sweep leader-crash -seeds=0..9999 -report=failures.html"),
    ("Resume an interrupted sweep", "raftsim sweep swarm -seeds=0..9999 -resume"),
    ("See how quickly a mutant is found", "raftsim sweep swarm -storm=15s -mutant=commit-prior-term"),
    (
        "Distribute the sweep across a Dask cluster",
        "raftsim sweep swarm -seeds=0..99999 -executor=dask://10.0.0.5:8786",
    ),
    usage_code=BAD_INPUT,
)
@click.argument("subject", metavar="SCENARIO|swarm", shell_complete=scenario_completion.subjects)
@option("seeds", value="A..B", default="0..99", help="An inclusive range of seeds, or a single seed.")
@option(
    "storm",
    value="DURATION",
    help="With swarm, how long to inject faults, in virtual time. Default: 1m, or 20s for agents.",
)
@tier_option
@mutant_option
@machine_option
@jobs_option
@option(
    "executor",
    value="NAME",
    default="",
    help=(
        "Run on an external executor: dask://HOST:PORT, or module:factory for a custom concurrent.futures.Executor. "
        "Set -j to its number of workers."
    ),
)
@option("resume", help="Resume the same sweep from where it was interrupted.")
@option(
    "keep",
    value="WHICH",
    type=click.Choice(KEEP),
    default="failures",
    help="Which seeds' results to save in -dir: 'failures', 'all', or 'none'.",
)
@option(
    "dir",
    dest="folder",
    value="DIR",
    default="",
    help="The directory for the sweep's files. Default: a directory in $RAFTSIM_HOME.",
)
@option("json", dest="as_json", help="Output the result as JSON.")
@option(
    "report",
    dest="page",
    value="FILE",
    default="",
    help=(
        "Write an HTML report to FILE, which must end in .html. A report for each distinct failure is written next "
        "to it."
    ),
)
@option("junit", value="FILE", default="", help="Write the results to FILE in JUnit format.")
def sweep(
    *,
    subject: str,
    seeds: str,
    storm: str | None,
    tier: Tier | None,
    mutant: str,
    machine: str,
    j: int,
    executor: str,
    resume: bool,
    keep: str,
    folder: str,
    as_json: bool,
    page: str,
    junit: str,
) -> int:
    """Run a scenario or the swarm with many seeds, and summarize the results.

    For a scenario, the summary has the median, the 99th percentile, and the worst case of the time without a leader and
    of the longest write stall.

    The swarm generates everything from the seed: the servers, settings, network, disks, clients, and a minute of faults
    in virtual time. It then repairs all the servers, or just a majority, and checks that the cluster recovers. No
    acknowledged write may be lost, and the client history must be linearizable. The summary lists each distinct failure
    once, with the command to reproduce it. It also lists rare situations that never occurred and therefore weren't
    tested.

    A membership change can block the cluster if a voter fails permanently right after confirming it, and the leader
    also fails. No leader could avoid that, so these seeds are counted separately and don't affect the exit code.

    The exit code is 0 if every seed passes, 1 if there's a violation, 2 for invalid input, 3 if there are no violations
    but some runs are inconclusive, 4 if the workers fail, and 130 after Ctrl-C, which prints the results so far.
    """
    is_slow = wants_compiled_build("sweep", [subject, f"-mutant={mutant}"]) and not import_hook.is_used()
    scenario_arguments.check_mutant(mutant)
    machine_arguments.check_machine(machine)
    target = load_subject(subject, storm, mutant, machine, tier)
    seed_range = parse_seeds(seeds)
    files = saved_state.SweepDirectory(
        Path(folder) if folder else state_dir() / "sweeps" / target.name, target, seed_range
    )
    _check_outputs(subject, files, seed_range, keep=keep, page=page, junit=junit)
    job = SweepJob(target, seed_range, files, keep=keep, flags=f" -executor={executor}" if executor else "")
    start = time.perf_counter()
    job.prepare(resume=resume)
    code = _run(job, executor, j, suggests_compile=is_slow and tier != AGENT)
    wall_s = time.perf_counter() - start
    if junit:
        xml = sweep_output.junit(target, job.tally, wall_s, workers_failed=code == WORKERS_FAILED)
        Path(junit).write_text(xml, encoding="utf-8")
    document = sweep_output.plain(target, seed_range, job.tally, wall_s)
    if as_json:
        show_json(document)
    else:
        print("\n".join(summary_lines(job, wall_s)))
    if folder:
        announce_file(saved_state.STATE.label, files.path / saved_state.FILE)
        _announce_results(files.results())
    announce_file("JUnit results", junit)
    if page:
        for failure_page in write_sweep_report(page, target, document):
            announce_file("failure report", failure_page)
            announce_file(REPORT_DATA.label, data_file(failure_page))
        announce_report(page, as_json=as_json)
    return code or _exit_code(job)


def _check_outputs(
    subject: str, files: saved_state.SweepDirectory, seeds: range, *, keep: str, page: str, junit: str
) -> None:
    outputs = OutputFiles(scenario_files([subject]))
    outputs.add("junit", junit)
    if page:
        outputs.add_report(page)
        for path, kind in endangered_reports(page, outputs.paths_in(Path(page).parent), seeds):
            outputs.add_derived("report", path, kind)
    for path, kind in files.endangered_files(outputs.paths_in(files.path), keeps_results=keep != "none"):
        outputs.add_derived("dir", path, kind)


def _announce_results(results: Sequence[Path]) -> None:
    for path in results[:_NAMED_RESULTS]:
        announce_file(saved_state.SEED_RESULT.label, path)
    if rest := results[_NAMED_RESULTS:]:
        show(f"... and {counted(len(rest), 'more seed result')}, up to {rest[-1]}", stream=sys.stderr)


def _run(job: SweepJob, executor: str, workers: int, *, suggests_compile: bool) -> int:
    """Run the sweep and show its progress.

    Returns 0 if the sweep finished, or the exit code if it stopped early.
    """

    def show_progress() -> None:
        nonlocal suggests_compile
        failures = counted(job.tally.count(FAILED), "failure")
        progress.show(f"{len(job.tally.done):,} of {len(job.seeds):,} seeds, {failures}, {job.seeds_per_s:.1f} seeds/s")
        seeds_left = len(job.seeds) - len(job.tally.done)
        if suggests_compile and (hint := compile_hint(job.elapsed_s, seeds_left, job.seeds_per_s)):
            progress.hint(hint, even_if_piped=True)  # Long sweeps often write to a log.
            suggests_compile = False

    code = 0
    try:
        with open_executor(executor, workers) as pool, Progress() as progress:
            job.run(pool, workers, show_progress)
    except KeyboardInterrupt:
        code = INTERRUPTED
    except BrokenExecutor as error:
        show(f"the workers failed: {error}", stream=sys.stderr)
        code = WORKERS_FAILED
    job.save()
    return code


def _exit_code(job: SweepJob) -> int:
    if job.tally.count(seed_result.FAILED):
        return VIOLATED
    return VACUOUS if job.tally.count(seed_result.VACUOUS) else PASS

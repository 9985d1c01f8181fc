"""`raftsim sweep`: runs a scenario or the swarm with many seeds."""

import sys
import time
from collections.abc import Sequence
from concurrent.futures import BrokenExecutor
from functools import partial
from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.base.phrases import counted
from raftsim.base.report_kinds import REPORT_DATA, data_file
from raftsim.base.tiers import Tier
from raftsim.bughunt.sweep import saved_state, seed_result, sweep_output
from raftsim.bughunt.sweep.comparison_job import ComparisonJob
from raftsim.bughunt.sweep.seed_result import FAILED
from raftsim.bughunt.sweep.sweep_job import SweepJob, open_executor
from raftsim.bughunt.sweep.sweep_report import endangered_reports, write_comparison_report, write_sweep_report
from raftsim.cli.arguments import (
    machine_arguments,
    scenario_arguments,
    scenario_completion,
)
from raftsim.cli.arguments.go_style_options import command, jobs_option, option
from raftsim.cli.arguments.machine_arguments import machine_option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file, announce_report
from raftsim.cli.arguments.scenario_arguments import mutant_option, tier_option
from raftsim.cli.arguments.sweep_arguments import load_designs, load_subject, parse_designs, parse_seeds
from raftsim.cli.printing.compile_hint import Pace
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.sweep_summary import comparison_lines, summary_lines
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
    ("Compare three and five servers", "raftsim sweep failover-budget -set=cluster.nodes=3,5 -report=sizes.html"),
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
    "set",
    value="KEY=VALUES",
    multiple=True,
    help="Override a value in the scenario. To compare values, separate them with commas, as in cluster.nodes=3,5.",
)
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
    help="Write an HTML report to FILE, which must end in .html, and one for each distinct failure next to it.",
)
@option("junit", value="FILE", default="", help="Write the results to FILE in JUnit format.")
def sweep(
    *,
    subject: str,
    seeds: str,
    set: tuple[str, ...],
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

    For a scenario, the summary has the median, the 99th percentile, and the worst case of the time without a leader,
    the longest write stall, and the commit latency. With several values in -set, every combination runs on the same
    seeds and gets one row, and the summary says which rows can't be told apart. Values from the scenario's 'vary' are
    compared too.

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
    load = partial(load_subject, subject, storm, mutant, machine, tier)
    seed_range = parse_seeds(seeds)
    designs = parse_designs(set)
    compared = load_designs(designs, load, seed_range) if len(designs) > 1 else []
    target = compared[0] if compared else load(designs[0])
    path = Path(folder) if folder else state_dir() / "sweeps" / target.name
    job: ComparisonJob | SweepJob
    if compared:
        job = ComparisonJob(compared, seed_range, path, keep=keep)
    else:
        files = saved_state.SweepDirectory(path, target, seed_range)
        job = SweepJob(target, seed_range, files, keep=keep, flags=f" -executor={executor}" if executor else "")
    sweeps = job.jobs if isinstance(job, ComparisonJob) else [job]
    _check_outputs(subject, sweeps, keep=keep, page=page, junit=junit)
    start = time.perf_counter()
    for each in sweeps:
        each.prepare(resume=resume)
    has_agents = any(each.subject.runs_agents for each in sweeps)  # Compiling doesn't speed them up.
    code = _run(job, sweeps, executor, j, suggests_compile=is_slow and not has_agents)
    wall_s = time.perf_counter() - start
    if junit:
        tallies = [(each.subject, each.tally) for each in sweeps]
        xml = sweep_output.junit(tallies, wall_s, workers_failed=code == WORKERS_FAILED)
        Path(junit).write_text(xml, encoding="utf-8")
    if isinstance(job, ComparisonJob):
        comparison = job.plain(wall_s)
        _show(comparison, comparison_lines(sweeps, comparison), as_json=as_json)
        failure_pages = write_comparison_report(page, compared, comparison) if page else []
    else:
        document = sweep_output.plain(target, seed_range, job.tally, wall_s)
        _show(document, summary_lines(job, document), as_json=as_json)
        failure_pages = write_sweep_report(page, target, document) if page else []
    for failure_page in failure_pages:
        announce_file("failure report", failure_page)
        announce_file(REPORT_DATA.label, data_file(failure_page))
    if folder:
        for each in sweeps:
            announce_file(saved_state.STATE.label, each.folder.path / saved_state.FILE)
        _announce_results([result for each in sweeps for result in each.folder.results()])
    announce_file("JUnit results", junit)
    if page:
        announce_report(page, as_json=as_json)
    return code or _exit_code(sweeps)


def _show(document: object, lines: Sequence[str], *, as_json: bool) -> None:
    if as_json:
        show_json(document)
    else:
        print("\n".join(lines))


def _check_outputs(subject: str, sweeps: Sequence[SweepJob], *, keep: str, page: str, junit: str) -> None:
    outputs = OutputFiles(scenario_files([subject]))
    outputs.add("junit", junit)
    if page:
        outputs.add_report(page)
        for path, kind in endangered_reports(page, outputs.paths_in(Path(page).parent), sweeps[0].seeds, len(sweeps)):
            outputs.add_derived("report", path, kind)
    for files in (each.folder for each in sweeps):
        for path, kind in files.endangered_files(outputs.paths_in(files.path), keeps_results=keep != "none"):
            outputs.add_derived("dir", path, kind)


def _announce_results(results: Sequence[Path]) -> None:
    for path in results[:_NAMED_RESULTS]:
        announce_file(saved_state.SEED_RESULT.label, path)
    if rest := results[_NAMED_RESULTS:]:
        show(f"... and {counted(len(rest), 'more seed result')}, up to {rest[-1]}", stream=sys.stderr)


def _run(
    job: ComparisonJob | SweepJob, sweeps: Sequence[SweepJob], executor: str, workers: int, *, suggests_compile: bool
) -> int:
    """Run the sweep and show its progress.

    Returns 0 if the sweep finished, or the exit code if it stopped early.
    """

    pace = Pace()

    def show_progress() -> None:
        nonlocal suggests_compile
        failures = counted(sum(each.tally.count(FAILED) for each in sweeps), "failure")
        done, left = sum(len(each.tally.done) for each in sweeps), sum(each.remaining_seeds for each in sweeps)
        rate = sum(each.seeds_per_s for each in sweeps)
        unit = "runs" if len(sweeps) > 1 else "seeds"
        progress.show(f"{done:,} of {done + left:,} {unit}, {failures}, {rate:.1f} {unit}/s")
        if suggests_compile and (hint := pace.hint(time.monotonic(), left)):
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
    for each in sweeps:
        each.save()
    return code


def _exit_code(sweeps: Sequence[SweepJob]) -> int:
    if any(each.tally.count(seed_result.FAILED) for each in sweeps):
        return VIOLATED
    return VACUOUS if any(each.tally.count(seed_result.VACUOUS) for each in sweeps) else PASS

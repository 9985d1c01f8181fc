"""`raftsim sweep`: runs many seeds of the swarm, or of a scenario."""

from __future__ import annotations

import json
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.arguments import shell_completion
from raftsim.cli.arguments.file_arguments import check_report_file, check_writable, refuse_input_as_output
from raftsim.cli.arguments.go_style_options import command, jobs_option, option
from raftsim.cli.printing.tables import Progress, columnize, show_json
from raftsim.cli.runs import scenario_arguments
from raftsim.cli.runs.compiled_form import use_compiled_form
from raftsim.cli.runs.scenario_arguments import MAX_SEED, load_all, machine_option, mutant_option, seconds_of

if TYPE_CHECKING:
    from concurrent.futures import Executor

    from raftsim.bughunt.sweep.saved_state import Folder
    from raftsim.bughunt.sweep.seed_result import Result
    from raftsim.bughunt.sweep.subjects import Story, Subject, Swarm
    from raftsim.bughunt.sweep.tally import Tally

PASS, VIOLATED, VACUOUS, BROKEN, INTERRUPTED = 0, 1, 3, 4, 130
MAX_SEEDS: Final = 1_000_000  # in one sweep
MAX_STORM_S: Final = 3600.0
SAVE_EVERY_S: Final = 5.0
LONG_S: Final = 60.0  # after which a sweep mentions the compiled form
COMPILE: Final = "'raftsim compile' makes simulations several times as fast"
SHOWN: Final = 20  # different failures; all of them are in the JSON
SWARM: Final = "swarm"
KEEP: Final = ("failures", "all", "none")


@command(
    "sweep",
    ("Run a hundred seeds of everything at random", "raftsim sweep swarm"),
    ("Look for a seed with which a scenario fails", "raftsim sweep leader-crash -seeds=0..9999"),
    ("Find what breaks your own state machine", "raftsim sweep swarm -machine=tickets.py:Tickets"),
    ("Write a report of the failures", "raftsim sweep leader-crash -seeds=0..9999 -report=failures.html"),
    ("Go on with a sweep that was interrupted", "raftsim sweep swarm -seeds=0..9999 -resume"),
    ("See how soon a planted bug is found", "raftsim sweep swarm -storm=15s -mutant=commit-prior-term"),
    ("Spread it over a Dask cluster", "raftsim sweep swarm -seeds=0..99999 -executor=dask://10.0.0.5:8786"),
    usage_code=BAD_INPUT,
)
@click.argument("subject", metavar="SCENARIO|swarm", shell_complete=shell_completion.subjects)
@option("seeds", value="A..B", default="0..99", help="The first and the last seed; a number alone is that one seed.")
@option("storm", value="DURATION", help="With swarm: how long the faults last in virtual time. Default: 1m.")
@mutant_option
@machine_option
@jobs_option
@option(
    "executor",
    value="NAME",
    default="",
    help="Work elsewhere: dask://HOST:PORT, or module:factory for a concurrent.futures.Executor of your own; -j is then"
    " how many workers it has.",
)
@option("resume", help="Go on with the same sweep where it was interrupted.")
@option(
    "keep",
    value="WHICH",
    type=click.Choice(KEEP),
    default="failures",
    help="Keep the results of 'failures', 'all' or 'none' of the seeds as files in -dir.",
)
@option(
    "dir", dest="folder", value="DIR", default="", help="Where the sweep keeps its files. Default: in $RAFTSIM_HOME."
)
@option("json", dest="as_json", help="Output the result as JSON.")
@option(
    "report",
    dest="page",
    value="FILE",
    default="",
    help="Write a report to FILE, which ends in .html, and beside it one for every different failure.",
)
@option("junit", value="FILE", default="", help="Write the result to this file in JUnit's format.")
def sweep(
    *,
    subject: str,
    seeds: str,
    storm: str | None,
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
    """Run many seeds of a scenario, or of the swarm, and summarise the results.

    The swarm draws everything from the seed: servers, settings, network, disks, clients, and a minute of faults in
    virtual time. Then it repairs all servers, or a majority, and the cluster must work again. No acknowledged write may
    be lost, and the client history must be linearizable. The command prints each different failure once, with the
    command that repeats it, and the rare situations that were never seen, and so not tested.

    A membership change that starts within an election timeout of a permanent failure can block the cluster. No leader
    could avoid that, so these seeds are counted separately and don't affect the exit code.

    The exit code is 0 when all seeds pass, 1 when something was violated, 2 for bad input, 3 when nothing was violated
    but some runs prove nothing, 4 when the workers fail, 130 after Ctrl-C, which prints the results so far.
    """
    is_slow = use_compiled_form([subject], mutant)
    from raftsim.bughunt.sweep import saved_state, sweep_output
    from raftsim.local_cluster.state_folder import state_folder

    scenario_arguments.check_mutant(mutant)
    scenario_arguments.check_machine(machine)
    refuse_input_as_output([subject], {"junit": junit, "report": page})
    if page:
        check_report_file(page)
    if junit:
        check_writable("junit", junit)
    chosen, numbers = subject_of(subject, storm, mutant, machine), seeds_of(seeds)
    files = saved_state.Folder(Path(folder) if folder else state_folder() / "sweeps" / chosen.name, chosen, numbers)
    job = _Sweep(chosen, numbers, files, keep, f" -executor={executor}" if executor else "")
    job.hint = COMPILE if is_slow else ""
    began = time.perf_counter()
    job.prepare(resume=resume)
    code = job.run(executor, j)
    wall_s = time.perf_counter() - began
    if junit:
        Path(junit).write_text(sweep_output.junit(chosen, job.tally, wall_s), encoding="utf-8")
    plain = sweep_output.plain(chosen, numbers, job.tally, wall_s)
    if as_json:
        show_json(plain)
    else:
        print("\n".join(_lines(job, wall_s)))
    if page:
        from raftsim.cli.runs.play_scenarios import write_sweep_report

        write_sweep_report(page, chosen, plain)
        if not as_json:
            print(f"Report: {page}")
    return code or job.code()


class _Sweep:
    """One sweep: its subject, its seeds, the results so far, and their folder."""

    def __init__(self, subject: Subject, seeds: range, folder: Folder, keep: str, how: str) -> None:
        from raftsim.bughunt.sweep.tally import Tally

        self.subject = subject
        self.seeds = seeds
        self.folder = folder
        self.tally: Tally = Tally()
        self._keep = keep
        self._how = how  # options that replay lines repeat
        self.alone: Result | None = None  # the result, if the sweep is of one seed
        self._saved = time.monotonic()
        self._began, self._before = self._saved, 0
        self.hint = ""  # printed if the sweep takes long

    def prepare(self, *, resume: bool) -> None:
        from raftsim.bughunt.sweep.saved_state import BadState

        if not resume:
            try:
                self.folder.begin()
            except OSError as error:
                reason = f"{self.folder.path} cannot be written: {error.strerror}"
                raise Failure(f"{reason}. -dir chooses another folder", code=BAD_INPUT) from None
            return
        with failing(BadState, code=BAD_INPUT):
            self.tally = self.folder.load()
        self._before = len(self.tally.done)

    def run(self, executor: str, workers: int) -> int:
        """Run all seeds that are not done. Returns 0, or the exit code of an early end."""
        from concurrent.futures import BrokenExecutor

        from raftsim.bughunt.sweep.process_pool import spread

        code, rest = 0, (seed for seed in self.seeds if seed not in self.tally.done)
        try:
            with _executor(executor, workers) as pool, Progress() as self.progress:
                spread(self.subject, rest, pool, workers, self._take)
        except KeyboardInterrupt:
            code = INTERRUPTED
        except BrokenExecutor as error:
            print(f"the workers failed: {error}", file=sys.stderr)
            code = BROKEN
        self.folder.save(self.tally)
        return code

    def code(self) -> int:
        from raftsim.bughunt.sweep import seed_result

        if self.tally.count(seed_result.FAILED):
            return VIOLATED
        return VACUOUS if self.tally.count(seed_result.VACUOUS) else PASS

    def replay(self, seed: int) -> str:
        line = self.subject.replay(seed)
        return line + self._how if line.startswith("raftsim sweep") else line

    @property
    def rest(self) -> int:
        return len(self.seeds) - len(self.tally.done)

    def _take(self, result: Result) -> None:
        from raftsim.bughunt.sweep.seed_result import FAILED
        from raftsim.bughunt.sweep.seed_result import PASS as PASSED

        tally = self.tally
        tally.add(result)
        self.alone = result if len(self.seeds) == 1 else None
        if self._keep == "all" or (self._keep == "failures" and result.verdict != PASSED):
            self.folder.keep(result)
        now, done = time.monotonic(), len(tally.done)
        rate = (done - self._before) / max(now - self._began, 0.001)
        failures = tally.count(FAILED)
        self.progress.show(f"{done:,} of {len(self.seeds):,} seeds, {_count(failures, 'failure')}, {rate:.1f} seeds/s")
        if self.hint and now - self._began > LONG_S:
            self.progress.hint(self.hint)
            self.hint = ""
        if now - self._saved > SAVE_EVERY_S:
            self.folder.save(tally)
            self._saved = now


def subject_of(name: str, storm: str | None, mutant: str, machine: str) -> Swarm | Story:
    """The swarm or the scenario of these arguments."""
    from raftsim.bughunt.swarm.swarm_run import STORM_S
    from raftsim.bughunt.sweep.subjects import Story, Swarm

    if name == SWARM:
        scenario_arguments.check_clients_of(machine)
        return Swarm(STORM_S if storm is None else seconds_of("storm", storm, MAX_STORM_S), mutant, machine)
    if storm is not None:
        click.get_current_context().fail("-storm is of the swarm: a scenario says itself how long it takes")
    (scenario,) = load_all([name], live=False, machine=machine)
    return Story(scenario.file, scenario.text, mutant)


def seeds_of(text: str) -> range:
    """The value of -seeds."""
    match = re.fullmatch(r"(\d{1,19})(?:\.\.(\d{1,19}))?", text)
    fail = click.get_current_context().fail
    if match is None:
        fail(f"-seeds: expected A..B, such as 0..999, got {text!r}")
    first, last = int(match[1]), int(match[2] or match[1])
    if not first <= last <= MAX_SEED:
        fail(f"-seeds: the last must not be less than the first, nor more than {MAX_SEED}, got {text}")
    if last - first >= MAX_SEEDS:
        fail(f"-seeds: at most {MAX_SEEDS:,} in one sweep, got {last - first + 1:,}")
    if match[2] is None and 1 < first <= MAX_SEEDS:
        print(f"==> Seed {first} alone; the first {first} seeds would be -seeds=0..{first - 1}", file=sys.stderr)
    return range(first, last + 1)


@contextmanager
def _executor(name: str, workers: int) -> Iterator[Executor]:
    from raftsim.bughunt.sweep.named_executors import BadExecutor, executor_of
    from raftsim.bughunt.sweep.process_pool import Inline, processes

    if not name:
        with Inline() if workers == 1 else processes(workers) as executor:
            yield executor
        return
    with failing(BadExecutor, "-executor", code=BAD_INPUT), executor_of(name) as executor:
        yield executor


def _lines(job: _Sweep, wall_s: float) -> list[str]:
    from raftsim.bughunt.shrink.shrink_swarm import OF_CLIENTS
    from raftsim.bughunt.sweep import seed_result, sweep_output
    from raftsim.bughunt.sweep.subjects import EXCEPTION

    tally, lines = job.tally, []
    groups = tally.ordered()
    for name, group in groups[:SHOWN]:
        word = "FAIL" if group.verdict == seed_result.FAILED else "VACUOUS"
        first = min(group.seeds)
        lines += [f"{word}  {_count(len(group.seeds), 'seed')}: {name}"]
        told = group.text.splitlines()
        lines += [f"    seed {first}, {line}" for line in told[:1]] + [f"    {line}" for line in told[1:]]
        lines += [f"    Replay: {job.replay(first)}"]
        shrink = job.subject.shrink(first)
        if shrink and group.verdict == seed_result.FAILED and group.judge not in (EXCEPTION, *OF_CLIENTS):
            lines += [f"    Shrink: {shrink}"]
        lines += [""]
    if len(groups) > SHOWN:
        lines += [f"and {len(groups) - SHOWN} more different ones (-json has them all)", ""]
    lines += _blocked_lines(job)
    if job.alone is not None and job.alone.drawn:
        lines += [f"Drawn: {json.dumps(job.alone.drawn)}", f"Digest: {job.alone.digest}", ""]
    rows = [(f"in {_count(tally.seen[fact][0], 'seed')}", fact) for fact in job.subject.facts if fact in tally.seen]
    rows += [("never seen", fact) for fact in sweep_output.never_seen(job.subject, tally)]
    lines += [*(f"  {line}" for line in columnize(rows).split("\n")), ""]
    failed, vacuous = tally.count(seed_result.FAILED), tally.count(seed_result.VACUOUS)
    word = "FAIL" if failed else "VACUOUS" if vacuous else "STOPPED" if job.rest else "PASS"
    counts = (
        f"{tally.passed:,} of {_count(len(tally.done), 'seed')} passed, {failed:,} failed, {vacuous:,} prove nothing"
    )
    if blocked := tally.count(seed_result.BLOCKED):
        counts += f", {blocked:,} unavoidably blocked"
    lines.append(f"{word}  {job.subject.name}: {counts}")
    lines.append(f"      {tally.events:,} events, {tally.virtual_s:,.0f} virtual s in {wall_s:.1f} s")
    if job.rest:
        lines.append(f"      {job.rest:,} not done; to go on, give the same command with -resume")
    return lines


def _blocked_lines(job: _Sweep) -> list[str]:
    from raftsim.bughunt.sweep.seed_result import BLOCKED

    groups = [group for group in job.tally.groups.values() if group.verdict == BLOCKED]
    if not groups:
        return []
    example = min(groups, key=lambda group: min(group.seeds))
    seed = min(example.seeds)
    return [
        f"BLOCKED  {_count(job.tally.count(BLOCKED), 'seed')}: a membership change raced a failure (not a bug)",
        f"    seed {seed}, {example.text}",
        f"    Replay: {job.replay(seed)}",
        "",
    ]


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'s' * (number != 1)}"

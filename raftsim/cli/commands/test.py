"""`raftsim test`: tests the user's Raft implementation."""

import os
import shlex
import sys
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from raftsim import grader
from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.phrases import counted
from raftsim.cli.arguments.file_arguments import read_text
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file, announce_trace, write_new
from raftsim.cli.arguments.sweep_arguments import parse_seeds
from raftsim.cli.findings_sweep import FindingsSweep
from raftsim.cli.printing import grader_output
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import suggestion
from raftsim.cli.signals import interruptible
from raftsim.grader.findings.baseline import MAX_BASELINE_BYTES, BadBaseline, Baseline, parse_baseline
from raftsim.grader.findings.finding_files import endangered_files
from raftsim.grader.lab import build
from raftsim.grader.libraries.loading import build_library
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.results import failure_page
from raftsim.grader.results.grading import grade
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import MIXED, Options
from raftsim.scenario.run_options import MAX_SEED

PASS: Final = 0
VIOLATED: Final = 1
UNDECIDED: Final = 3
MAX_SEEDS: Final = 1_000_000
MAX_SERVERS: Final = 9
MAX_SHRINK_EFFORT: Final = 1000
SINGLE_SEED_EFFORT: Final = 10  # enough for a few minutes of shrinking a library's run
SEEDS: Final = 200
LIBRARY_SEEDS: Final = 300  # the remaining bugs in a production library are rarer
INTERIM_RESULT_SEEDS: Final = 10  # number of passing seeds after which an open-ended test prints an interim result
PARTS: Final = ("elections", "replication", "persistence", "snapshots")
# The Raft lab was lab 2 through 2023, and has been lab 3 since then.
LAB_PARTS: Final = {lab + letter: part for lab in "23" for letter, part in zip("ABCD", PARTS, strict=True)}


class _Seeds(click.IntRange):
    """The value of -seeds, which is either a number of seeds or a range. It's converted to a range."""

    def __init__(self) -> None:
        super().__init__(1, MAX_SEEDS)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return parse_seeds(value) if ".." in str(value) else range(super().convert(value, param, ctx))


@command(
    "test",
    ("Test the Raft class in a file", "raftsim test my_raft.py"),
    ("Test only leader election, before you've implemented the log", "raftsim test my_raft.py -only=elections"),
    ("Test a different class in the file, with five servers", "raftsim test my_raft.py:Other -servers=5"),
    ("Test a program written in another language", "raftsim test -exec='node raft.js'"),
    ("Test part 3A of your MIT lab solution", "raftsim test -lab=src/raft1 -only=3A"),
    ("Test a release of a production library", "raftsim test -library=hashicorp/raft@v1.7.0"),
    ("Start a new Raft implementation from a template", "raftsim test -new my_raft.py"),
    ("Reproduce a run and see what your code prints", "raftsim test my_raft.py -seed=17"),
    ("List every distinct failure in 1,000 seeds", "raftsim test my_raft.py -keep-going -seeds=1000"),
    ("Fail only on findings that an earlier result doesn't have", "raftsim test my_raft.py -baseline=known.json"),
    usage_code=BAD_INPUT,
)
@click.argument("file", metavar="[FILE[:CLASS]]", required=False)
@option("exec", value="COMMAND", dest="program", help="Test a program that communicates using lines of JSON.")
@option("lab", value="DIR", help="Test an unmodified solution to the MIT 6.5840 (6.824) Raft lab. Requires Go 1.27.")
@option(
    "library",
    value="NAME",
    help=(
        "Test hashicorp/raft, etcd-io/raft, or PySyncObj. Use NAME for the latest release, NAME@VERSION for another "
        "one, or the directory of a fork. The Go libraries require a recent Go toolchain. Implies -keep-going."
    ),
)
@option("new", help="Create FILE from a .py, .js, or .go template for you to fill in.")
@option(
    "seeds",
    value="N",
    type=_Seeds(),
    help=(
        "Run seeds 0 to N-1, or the inclusive range A..B. Without -keep-going, stop at the first failure. "
        f"Default: {SEEDS}, {LIBRARY_SEEDS} with -library, or until Ctrl-C with -lab."
    ),
)
@option(
    "seed",
    value="SEED",
    type=click.IntRange(0, MAX_SEED),
    help="Run only this seed. Your code's output is shown with the time and the server name.",
)
@option(
    "servers",
    value="N",
    type=click.IntRange(1, MAX_SERVERS),
    help="Number of servers in the cluster. Default: 3. With -lab, seeds alternate between 3 and 5.",
)
@option(
    "only",
    value="PART",
    type=click.Choice((*PARTS, *LAB_PARTS)),
    help=(
        "Test only one part: 'elections' (no commands), 'replication' (no crashes), 'persistence' (commands and "
        "crashes), or 'snapshots' (adds log compaction). You can also use the MIT lab's names, 3A to 3D or 2A to 2D."
    ),
)
@option("keep-going", help="Run every seed, group the failures by symptom, and write a Markdown report for each group.")
@option(
    "baseline",
    dest="baseline_file",
    value="FILE",
    help=(
        "Fail only on findings that aren't in FILE, which is the -json output of an earlier sweep, and list the ones "
        "that are gone. Implies -keep-going."
    ),
)
@option("no-shrink", help="With -keep-going, skip the search for the shortest failing runs.")
@option(
    "shrink-effort",
    value="N",
    type=click.IntRange(1, MAX_SHRINK_EFFORT),
    help=(
        "With -keep-going, search up to N times as long for the shortest failing runs. "
        f"Default: 1, or {SINGLE_SEED_EFFORT} with -seed."
    ),
)
@option(
    "dir",
    dest="directory",
    value="DIR",
    default="",
    help="With -keep-going, the directory for the reports. Default: a directory in $RAFTSIM_HOME.",
)
@option(
    "executor",
    value="NAME",
    default="",
    help=(
        "With -keep-going, run the seeds on an external executor: dask://HOST:PORT, or module:factory for a custom "
        "concurrent.futures.Executor. Set -j to its number of workers."
    ),
)
@option(
    "trace", value="FILE", default="", help="Write a trace of the shortest failing run, or of the -seed run, to FILE."
)
@option("json", dest="as_json", help="Output the result as JSON.")
@option("junit", value="FILE", default="", help="Write the results to FILE in JUnit format.")
@option("j", value="N", type=click.IntRange(1, 1024), help="Number of worker processes. Default: one per core.")
def test(
    *,
    file: str | None,
    program: str | None,
    lab: str | None,
    library: str | None,
    new: bool,
    seeds: range | None,
    seed: int | None,
    servers: int | None,
    only: str | None,
    keep_going: bool,
    baseline_file: str | None,
    no_shrink: bool,
    shrink_effort: int | None,
    directory: str,
    executor: str,
    trace: str,
    as_json: bool,
    junit: str,
    j: int | None,
) -> int:
    """Test your Raft implementation in virtual time.

    FILE must define a class named Raft with the methods receive, timeout, and request. raftsim runs a cluster of these
    servers, disrupts the network and clocks, crashes servers, and checks Raft's invariants. To have more invariants
    checked, expose more of your state as attributes, using the names from Figure 2 of the Raft paper.

    When an invariant is violated, raftsim searches for the shortest run that violates it. It then prints the faults in
    that run, the line of your code that's responsible, and the address of a page where you can view the run.

    The exit code is 0 if every seed passes, 1 if an invariant is violated, 2 if the file can't be used, and 3 if a
    check is inconclusive. With -keep-going, it's 4 if the workers fail, and 130 after Ctrl-C, which prints the failures
    found so far.
    """
    context = click.get_current_context()
    if [file, program, lab, library].count(None) != 3 or (new and not file):
        context.fail("This command takes exactly one of FILE, -exec=COMMAND, -lab=DIR, -library=NAME, or -new FILE")
    source = file or program or lab or ""
    if new:
        return _write_template(source)
    replay_flags = ("-keep-going",) if library is None else ()
    keep_going = keep_going or library is not None or baseline_file is not None
    if no_shrink and shrink_effort:
        context.fail("-shrink-effort can't be combined with -no-shrink")
    sweep_flags = {"no-shrink": no_shrink, "shrink-effort": shrink_effort, "dir": directory, "executor": executor}
    for flag, value in sweep_flags.items():
        if value and not keep_going:
            context.fail(f"-{flag} requires -keep-going")
    baseline = None if baseline_file is None else _read_baseline(baseline_file)
    default_servers = MIXED if lab else Options().servers
    part = only or ""
    options = Options(servers or default_servers, LAB_PARTS.get(part, part))
    is_endless = lab is not None and seeds is None and seed is None and not keep_going
    finite_seeds = SEEDS if library is None else LIBRARY_SEEDS
    default_seeds = MAX_SEEDS if is_endless else finite_seeds
    seed_range = (seeds or range(default_seeds)) if seed is None else range(seed, seed + 1)
    inputs = [source, baseline_file or "", *_source_files(program, lab)]
    check_outputs = partial(_check_outputs, inputs, seed_range, trace=trace, junit=junit, directory=directory)
    check_outputs()
    streams_output = seed is not None and not as_json
    with failing(BadImplementation, code=BAD_INPUT), Progress() as progress:
        lab_command: tuple[str, ...] = ()
        if lab is not None:
            context.with_resource(interruptible())
            progress.show("building (the first build is slower because Go also compiles its standard library)")
            lab_command = build(lab, Path(context.with_resource(TemporaryDirectory(prefix="raftsim-lab-"))))
        pinned = None
        if library is not None:
            context.with_resource(interruptible())
            pinned = _prepare_library(library, progress)
            source = str(pinned)
        subject = UserRaft(source, options, is_program=file is None, lab=lab_command, library=pinned)
        if file:
            subject.load()
            check_outputs()  # The file's imports are only known now.
        workers = j or os.cpu_count() or 1
        if keep_going:
            sweep = FindingsSweep(replace(subject, flags=replay_flags), seed_range, progress, streams_output, baseline)
            default_effort = 1 if seed is None else SINGLE_SEED_EFFORT
            sweep.run(workers, executor, directory, shrink_effort=0 if no_shrink else shrink_effort or default_effort)
            return sweep.report(trace=trace, junit=junit, as_json=as_json)
        on_passed = partial(_show_passed, progress) if is_endless else None
        result = grade(subject, seed_range, progress.show, workers, on_passed)
    recorded = None
    if result.failure is not None or trace or seed is not None:
        recorded = failure_page.record(result, trace, sys.stdout if streams_output else None)
    if junit:
        Path(junit).write_text(grader_output.junit(result), encoding="utf-8")
    grader_output.show(result, recorded, as_json=as_json)
    announce_trace(trace)
    announce_file("JUnit results", junit)
    if result.failure:
        return VIOLATED
    return UNDECIDED if result.undecided else PASS


def _check_outputs(inputs: list[str], seeds: range, *, trace: str, junit: str, directory: str) -> None:
    outputs = OutputFiles(inputs)
    outputs.add("trace", trace)
    outputs.add("junit", junit)
    for path, kind in endangered_files(outputs.paths_in(Path(directory)), seeds) if directory else ():
        outputs.add_derived("dir", path, kind)


def _source_files(program: str | None, lab: str | None) -> list[str]:
    """Return the files that the implementation in -exec or -lab may consist of."""
    if lab:
        return [str(path) for pattern in ("*.go", "go.mod", "go.sum") for path in Path(lab).rglob(pattern)]
    with suppress(ValueError):  # Loading the program reports the unbalanced quote.
        return shlex.split(program or "")
    return []


def _read_baseline(file: str) -> Baseline:
    try:
        return parse_baseline(read_text(file, MAX_BASELINE_BYTES))
    except Failure as error:  # its own exit code would mean a new finding
        raise Failure(str(error), code=BAD_INPUT) from None
    except BadBaseline as error:
        advice = "To create a baseline, run the same test with -keep-going and -json, and save its output."
        raise Failure(f"-baseline: can't use {file!r}: {error}.\n{advice}", code=BAD_INPUT) from None


def _prepare_library(value: str, progress: Progress) -> PinnedLibrary:
    progress.show(f"looking up {value}")
    pinned = pin(value, progress.note)
    progress.note(f"Testing {pinned}, a fork of {pinned.name}" if pinned.fork else f"Testing {pinned}")
    progress.show("downloading and building (only the first run of each version does this)")
    build_library(pinned)
    return pinned


def _show_passed(progress: Progress, seeds: int) -> None:
    if seeds == INTERIM_RESULT_SEEDS:
        progress.note(
            f"No bugs found in {seeds} seeds. Rare bugs can take hundreds, so testing continues until Ctrl-C."
        )
    progress.show(f"no bugs found in {counted(seeds, 'seed')}")


def _write_template(file: str) -> int:
    templates = Path(grader.__file__).parent / "templates"
    template = templates / f"raft{Path(file).suffix}"
    if not template.is_file():
        # The pattern skips the __pycache__ directory that pip adds.
        extensions = sorted(path.suffix for path in templates.glob("raft.*"))
        raise Failure(f"-new: the file extension must be one of {', '.join(extensions)}, got {file!r}", code=BAD_INPUT)
    text = template.read_text(encoding="utf-8").replace("my_raft", Path(file).stem)
    write_new(file, text)
    test_command = next(line for line in text.splitlines() if "-only=elections" in line)
    print(f"Wrote {file}")
    print(suggestion("Test it", test_command.lstrip("/").strip()))
    return PASS

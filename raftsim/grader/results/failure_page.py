"""Record a `raftsim test` run and write an HTML report of its failure."""

import re
from pathlib import Path
from typing import Final, NamedTuple, TextIO

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.grader.invariants.rules import LAB_CHECKS
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.progress.state_table import committed_configuration, state_rows
from raftsim.grader.results.grading import GraderResult
from raftsim.grader.results.recording import Recorded
from raftsim.local_cluster.state_dir import state_dir, unwritable
from raftsim.machine.variable_commands import decode_command
from raftsim.report import report_files
from raftsim.report.read_trace import read_trace
from raftsim.report.recording import recording
from raftsim.report.report_model import CodePlace, Diagnosis, Facts, Run

_OWN_NAME: Final = re.compile(r"[\w-]*-\d+\.(?:html|json|jsonl\.gz(?:\.parts)?)")
MAX_FILES: Final = 60  # number of files to keep from recent runs (each run has three)
_ABOUT_RUN: Final = "The shortest run found that violates the invariant."
_ABOUT_WHOLE_RUN: Final = "A run that violates the invariant, with all of its faults."
_ABOUT_CHECK: Final = "A run of the lab check that failed. It shows roles and RPCs, but not logs or replies."


class ReportedRun(NamedTuple):
    """A recorded run and the URL of its report."""

    run: Recorded
    page: str


def record(result: GraderResult, trace: str, output: TextIO | None) -> ReportedRun:
    """Record the run for this result, and write a report if it failed. Raises Failure."""
    directory = _reports_directory()
    name = re.sub(r"\W+", "-", Path(result.subject.source).stem)
    file = directory / f"{name}-{result.seed}.html"
    path = trace or str(directory / f"{name}-{result.seed}.jsonl.gz")
    with failing(BadImplementation):
        run = result.record(path, output)
    if result.failure is None:
        return ReportedRun(run, "")
    return ReportedRun(run, write_report(file, result, run, path))


def _reports_directory() -> Path:
    """Return the directory for recent reports and traces, after deleting the oldest files.

    Raises Failure if the directory isn't writable.
    """
    directory = state_dir() / "tests"
    try:
        directory.mkdir(parents=True, exist_ok=True)
        # RAFTSIM_HOME may be a directory that already had a `tests` directory.
        own_files = (file for file in directory.iterdir() if _OWN_NAME.fullmatch(file.name))
        for old_file in sorted(own_files, key=lambda file: file.stat().st_mtime)[:-MAX_FILES]:
            old_file.unlink()
    except OSError as error:
        raise Failure(unwritable(directory, error), code=BAD_INPUT) from None
    return directory


def write_report(file: Path, result: GraderResult, run: Recorded, trace: str, *, is_shrunk: bool = True) -> str:
    """Write the report for a failed run, and return the URL that shows the violation."""
    about_run = _ABOUT_RUN if is_shrunk else _ABOUT_WHOLE_RUN
    subject = result.subject
    violation = run.ending.violation
    assert violation is not None
    model, clients = read_trace(trace, violation, decode_command)
    settings = [f"Settings: {result.changed_settings}"] if result.settings else []
    steps = [f"{time:9.3f}s  {step}" for time, step in run.steps]
    facts = Facts(
        name=f"test of {subject.name}",
        file=subject.source,
        about=_ABOUT_CHECK if violation.invariant == LAB_CHECKS else about_run,
        scenario="\n".join([*steps, "", *run.printed]).rstrip(),
        code=tuple(CodePlace(clue.action, clue.place, *clue.excerpt) for clue in run.clues),
        diagnosis=_diagnosis(run, settings),
        verdict="violated",
        word="FAIL",
        exit_code=1,
        reason=f"{violation.invariant}, {violation.sentence}",
        failed_check=violation.invariant,
        seed=result.seed,
        replay=subject.replay(result.seed),
        summary=f"{run.ending.events:,} events, {run.ending.virtual_s:.1f} s of virtual time",
    )
    report_files.write_report(str(file), [Run(facts, clients, model, recording(trace))])
    return f"{file.as_uri()}#play=1&event={run.event}"


def _diagnosis(run: Recorded, settings: list[str]) -> Diagnosis | None:
    state, blockage = run.ending.state, run.ending.blockage
    if state is None:
        return None
    notes = filter(None, [committed_configuration(state), *settings])
    return Diagnosis(blockage.sentence if blockage else "", (*state_rows(state),), (*notes,), run.key_events)

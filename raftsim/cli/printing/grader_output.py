"""The output of `raftsim test`: the broken rule, the shortest run that breaks it, and the page that shows it."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Final, NamedTuple, TextIO

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.bughunt.sweep.junit_xml import ERROR, FAILURE, Case, document
from raftsim.bughunt.sweep.seed_result import FAILED, PASS, VACUOUS
from raftsim.cli.runs import play_scenarios
from raftsim.grader.implementation import BadImplementation
from raftsim.grader.judgement import Judgement
from raftsim.grader.rules import SAYS
from raftsim.grader.shortest_run import Recorded
from raftsim.local_cluster.state_folder import state_folder, unwritable
from raftsim.machine.variable_commands import decode_command
from raftsim.report.read_trace import read_trace
from raftsim.report.recording import recording
from raftsim.report.report_model import Facts, Run
from raftsim.trace.sentences import printable

KEPT: Final = 60  # files of the last runs; three belong to each


class Shown(NamedTuple):
    """A recorded run, and the address of the page that shows it."""

    run: Recorded
    page: str


def record(judgement: Judgement, trace: str, output: TextIO | None) -> Shown:
    """Record the run of the judgement, and write a page that shows it if it fails. Raises Failure."""
    folder = _pages()
    name = re.sub(r"\W+", "-", Path(judgement.subject.source).stem)
    file = folder / f"{name}-{judgement.seed}.html"
    path = trace or str(folder / f"{name}-{judgement.seed}.jsonl.gz")
    with failing(BadImplementation):
        run = judgement.record(path, output)
    if judgement.failure is None:
        return Shown(run, "")
    _write_page(file, judgement, run, path)
    return Shown(run, f"{file.as_uri()}#play=1&event={run.event}")


def show(judgement: Judgement, shown: Shown | None, *, as_json: bool) -> None:
    """Print the result."""
    if as_json:
        print(json.dumps(judgement.document(*shown or (None,))))
    else:
        print("\n".join(map(printable, _lines(judgement, shown))))


def junit(judgement: Judgement) -> str:
    """One test case for each seed."""
    name, results, kinds = judgement.subject.name, judgement.results, {PASS: "", FAILED: FAILURE, VACUOUS: ERROR}
    cases = [Case(name, f"seed {result.seed}", kinds[result.verdict], result.judge, result.text) for result in results]
    return document(f"raftsim test {name}", cases, sum(result.wall_s for result in results))


def _pages() -> Path:
    """The folder with the pages and traces of the last runs. Raises Failure if it cannot be written."""
    folder = state_folder() / "tests"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for old in sorted(folder.iterdir(), key=lambda file: file.stat().st_mtime)[:-KEPT]:
            old.unlink()
    except OSError as error:
        raise Failure(unwritable(folder, error), code=BAD_INPUT) from None
    return folder


def _lines(judgement: Judgement, shown: Shown | None) -> list[str]:
    subject, violation = judgement.subject, None if shown is None else shown.run.ending.violation
    if shown is None or violation is None:
        count = f"{len(judgement.results):,} seed{'s' * (len(judgement.results) != 1)}"
        lines = [f"PASS  {subject.name}: {count}, {len(judgement.judged)} rules"]
        if undecided := judgement.undecided:
            first = f"{len(undecided):,} of {count} undecided; seed {undecided[0].seed}: {undecided[0].text}"
            lines = [f"UNKNOWN  {subject.name}: no rule was found broken, but {first}"]
    else:
        run = shown.run
        traceback = run.ending.tracebacks[-1].expandtabs(4).splitlines() if run.ending.tracebacks else []
        lines = [
            f"FAIL  {subject.name}, seed {judgement.seed}: {violation.sentence}",
            f"      The rule ({violation.invariant}): {SAYS[violation.invariant]}",
            "",
            "The shortest run found that breaks it:" if run.steps else "This needs no fault.",
            *(f"{time:9.3f}s  {step}" for time, step in run.steps),
            *([f"{violation.time:9.3f}s  the rule is broken"] if run.steps else []),
            "",
            *([f"In your code: {run.place}", f"    {run.code}", ""] if run.place else []),
            *([*traceback, ""] if traceback else []),
            *(["The last lines that your code printed:", *run.printed, ""] if run.printed else []),
            f"Repeat it: {subject.replay(judgement.seed)}",
            f"See it:    {shown.page}",
        ]
    return lines + _unchecked(judgement, failed=violation is not None)


def _unchecked(judgement: Judgement, *, failed: bool) -> list[str]:
    """The rules that were not checked, each with the facts that it needs beside those of the lines above.

    A run that `failed` ended early, so rules that only had no case yet are left out.
    """
    groups, lines = [group for group in judgement.unchecked if group.lacks or not failed], []
    lacking = {fact for group in groups for fact in group.lacks}
    needs: list[str] = []
    for last, text in {"": "", **judgement.subject.enabled_by}.items():
        needs += [text] if last in lacking else []
        rules = [rule for group in groups for rule in group.rules if (group.lacks or ("",))[-1] == last]
        if rules:
            lines.append(f"    {', '.join(rules)}")
            lines.append(
                f"        needs {' and '.join(needs)}" if last else "        nothing could break it in these runs"
            )
            needs = []
    return ["", "Not checked:", *lines] if lines else []


def _write_page(file: Path, judgement: Judgement, run: Recorded, trace: str) -> None:
    subject, violation = judgement.subject, run.ending.violation
    assert violation is not None
    model, clients = read_trace(trace, violation, decode_command)
    facts = Facts(
        name=f"test of {subject.name}",
        file=subject.source,
        about="The shortest run found that breaks the rule.",
        scenario="\n".join([*(f"{time:9.3f}s  {step}" for time, step in run.steps), "", *run.printed]).rstrip(),
        verdict="violated",
        word="FAIL",
        exit_code=1,
        reason=f"{violation.invariant}, {violation.sentence}",
        judge=violation.invariant,
        seed=judgement.seed,
        replay=subject.replay(judgement.seed),
        summary=f"{run.ending.events:,} events, {run.ending.virtual_s:.1f} virtual s",
    )
    play_scenarios.write_report(str(file), [Run(facts, clients, model, recording(trace))])

"""The output of `raftsim test`: the violated invariant, the shortest run that violates it, and unchecked invariants."""

from __future__ import annotations

import json

from raftsim.bughunt.sweep.junit_xml import ERROR, FAILURE, Case, document
from raftsim.bughunt.sweep.seed_result import FAILED, PASS, VACUOUS
from raftsim.cli.printing.counts import counted
from raftsim.grader.failure_page import ReportedRun
from raftsim.grader.grading import GraderResult
from raftsim.grader.rules import SAYS
from raftsim.trace.sentences import printable


def show(judgement: GraderResult, shown: ReportedRun | None, *, as_json: bool) -> None:
    """Print the result, as either text or JSON."""
    if as_json:
        print(json.dumps(judgement.document(*shown or (None,))))
    else:
        print("\n".join(map(printable, _lines(judgement, shown))))


def junit(judgement: GraderResult) -> str:
    """Return a JUnit report with one test case per seed."""
    name = judgement.subject.name
    results = judgement.results
    kinds = {PASS: "", FAILED: FAILURE, VACUOUS: ERROR}
    cases = [Case(name, f"seed {result.seed}", kinds[result.verdict], result.judge, result.text) for result in results]
    return document(f"raftsim test {name}", cases, sum(result.wall_s for result in results))


def _lines(judgement: GraderResult, shown: ReportedRun | None) -> list[str]:
    if shown is None or shown.run.ending.violation is None:
        return [_pass_line(judgement), *_unchecked(judgement, failed=False)]
    return [*_failure_lines(judgement, shown), *_unchecked(judgement, failed=True)]


def _pass_line(judgement: GraderResult) -> str:
    name = judgement.subject.name
    count = counted(len(judgement.results), "seed")
    if undecided := judgement.undecided:
        details = f"{len(undecided):,} of {count} couldn't be decided (seed {undecided[0].seed}: {undecided[0].text})"
        return f"UNKNOWN  {name}: no violations found, but {details}"
    return f"PASS  {name}: {count}, {counted(len(judgement.checked), 'invariant')} checked"


def _failure_lines(judgement: GraderResult, shown: ReportedRun) -> list[str]:
    subject = judgement.subject
    run = shown.run
    violation = run.ending.violation
    assert violation is not None
    lines = [
        f"FAIL  {subject.name}, seed {judgement.seed}: {violation.sentence}",
        f"      Invariant ({violation.invariant}): {SAYS[violation.invariant]}",
        "",
    ]
    if run.steps:
        lines.append("Shortest failing run found:")
        lines += [f"{time:9.3f}s  {step}" for time, step in run.steps]
        lines += [f"{violation.time:9.3f}s  invariant violated", ""]
    else:
        lines += ["This happens even without any faults.", ""]
    if run.place:
        lines += [f"In your code: {run.place}", f"    {run.code}", ""]
    traceback = run.ending.tracebacks[-1].expandtabs(4).splitlines() if run.ending.tracebacks else []
    if traceback:
        lines += [*traceback, ""]
    if run.printed:
        lines += ["Last lines printed by your code:", *run.printed, ""]
    return [*lines, f"Replay: {subject.replay(judgement.seed)}", f"View:   {shown.page}"]


def _unchecked(judgement: GraderResult, *, failed: bool) -> list[str]:
    """List the unchecked invariants and their requirements, omitting requirements that were already listed.

    A run that `failed` ended early, so this omits invariants that simply hadn't been exercised yet.
    """
    groups = [group for group in judgement.unchecked if group.lacks or not failed]
    lines = []
    missing_facts = {fact for group in groups for fact in group.lacks}
    requirements: list[str] = []
    for last_fact, text in {"": "", **judgement.subject.enabled_by}.items():
        if last_fact in missing_facts:
            requirements.append(text)
        invariants = [
            invariant for group in groups for invariant in group.rules if (group.lacks or ("",))[-1] == last_fact
        ]
        if invariants:
            lines.append(f"    {', '.join(invariants)}")
            lines.append(
                f"        requires {' and '.join(requirements)}" if last_fact else "        not exercised by these runs"
            )
            requirements = []
    return ["", "Not checked:", *lines] if lines else []

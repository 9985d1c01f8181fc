"""The output of `raftsim test`: the violated invariant, the shortest run that violates it, and unchecked invariants."""

import json
from collections.abc import Sequence
from typing import Final

from raftsim.base.phrases import counted
from raftsim.bughunt.sweep.seed_result import FAILED, PASS, VACUOUS
from raftsim.check.violation import Violation
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.grader.invariants.rules import DESCRIPTIONS, LAB_CHECKS
from raftsim.grader.progress.state_table import state_lines
from raftsim.grader.results.clues import Clue
from raftsim.grader.results.failure_page import ReportedRun
from raftsim.grader.results.grading import GraderResult
from raftsim.grader.results.next_steps import Missing, NextStep, next_step
from raftsim.grader.results.recording import Recorded
from raftsim.grader.simulating.run import ELECTIONS, REPLICATION
from raftsim.scenario.junit_xml import ERROR, FAILURE, Case, document
from raftsim.trace.sentences import printable

# The part to suggest for an implementation that lacks something, with its name in the MIT lab.
_EARLIER_PARTS: Final = {
    Missing.COMMANDS: ("No server ever applied a command. If you haven't written the log yet", ELECTIONS, "3A"),
    Missing.SAVES: ("No server ever saved its state. If you haven't written persistence yet", REPLICATION, "3B"),
}


def show(result: GraderResult, reported: ReportedRun | None, *, as_json: bool) -> None:
    """Print the result, as either text or JSON."""
    if as_json:
        print(json.dumps(result.document(*reported or (None,))))
    else:
        print("\n".join(_lines(result, reported)))


def junit(result: GraderResult) -> str:
    """Return a JUnit report with one test case per seed."""
    name = result.subject.name
    results = result.results
    kinds = {PASS: "", FAILED: FAILURE, VACUOUS: ERROR}
    cases = [Case(name, f"seed {seed.seed}", kinds[seed.verdict], seed.failed_check, seed.text) for seed in results]
    return document(f"raftsim test {name}", cases, sum(seed.wall_s for seed in results))


def warning_lines(warnings: Sequence[str]) -> list[str]:
    return [prose(f"Warning: {warning}") for warning in warnings]


def not_checked_lines(result: GraderResult) -> list[str]:
    """Return the paragraph that lists what a result without failures says nothing about."""
    omissions = [prose(omission, indent="    ") for omission in result.out_of_scope]
    return ["", "Not checked:", *_unchecked(result, failed=False), *omissions]


def _lines(result: GraderResult, reported: ReportedRun | None) -> list[str]:
    violation = reported and reported.run.ending.violation
    if reported is None or violation is None:
        return [
            _pass_line(result),
            *_lab_check_lines(result),
            *warning_lines(result.warnings),
            *not_checked_lines(result),
        ]
    if step := next_step(reported.run.missing, result.subject.language):
        return _next_step_lines(result, reported.run, step)
    unchecked = _unchecked(result, failed=True)
    return [*_failure_lines(result, reported, violation), *(["", "Not checked:", *unchecked] if unchecked else [])]


def _pass_line(result: GraderResult) -> str:
    name = result.subject.name
    count = counted(len(result.results), "seed")
    if undecided := result.undecided:
        details = f"{len(undecided):,} of {count} couldn't be decided (seed {undecided[0].seed}: {undecided[0].text})"
        return verdict_paragraph("UNKNOWN", Style.WARNING, f"{name}: no violations found, but {details}")
    return verdict_paragraph(
        "PASS", Style.GOOD, f"{name}: {count}, {counted(len(result.checked), 'invariant')} checked"
    )


def _lab_check_lines(result: GraderResult) -> list[str]:
    rounds = [checks for seed in result.results if (checks := result.subject.lab_checks(seed.seed))]
    if not rounds:
        return []
    parts = sorted({check.part for check in rounds[0]})
    scope = f"part {parts[0]}" if len(parts) == 1 else f"parts {parts[0]} to {parts[-1]}"
    summary = f"Passed the {len(rounds[0])} checks that mirror the lab's tests for {scope}"
    return [prose(f"{summary} ({counted(len(rounds), 'round')}).", indent="      ")]


def _next_step_lines(result: GraderResult, run: Recorded, step: NextStep) -> list[str]:
    subject = result.subject
    action = "sets a timer on startup" if run.missing is Missing.TIMER else "sends a message"
    lines = [
        verdict_paragraph("TODO", Style.WARNING, f"{subject.name}: no server {action} yet, so there's no election"),
        "",
    ]
    lines.append(prose(f"Next: {step.text}{':' if step.example else '.'}"))
    if step.example:
        lines.append(f"    {step.example}")
    if run.clues and run.clues[0].place:
        lines.append(prose(f"Start at {run.clues[0].place.partition(', ')[0]}."))
    if run.printed:
        lines += ["", "Last lines printed by your code:", *map(printable, run.printed)]
    part = "3A" if subject.lab else ELECTIONS
    return [*lines, "", suggestion("Then run", printable(subject.command(part)))]


def _failure_lines(result: GraderResult, reported: ReportedRun, violation: Violation) -> list[str]:
    subject = result.subject
    run = reported.run
    traceback = run.ending.tracebacks[-1].expandtabs(4).splitlines() if run.ending.tracebacks else []
    paragraphs = [
        [
            verdict_paragraph("FAIL", Style.BAD, f"{subject.name}, seed {result.seed}: {violation.sentence}"),
            prose(f"Invariant ({violation.invariant}): {DESCRIPTIONS[violation.invariant]}", indent="      "),
        ],
        _blockage_lines(run),
        [prose(f"Settings: {result.changed_settings}")] if result.settings else [],
        _fault_lines(run, violation),
        _clue_lines(run.clues),
        [*map(printable, traceback)],
        _titled("Last delays that raftsim added:", run.delays),
        _titled("Last lines printed by your code:", run.printed),
        ["In your code, n1 is peer 0, n2 is peer 1, and so on."] if subject.lab else [],
        _earlier_part_lines(result, run),
    ]
    lines = [line for paragraph in paragraphs if paragraph for line in (*paragraph, "")]
    return [*lines, suggestion("Replay", printable(subject.replay(result.seed))), f"View:   {reported.page}"]


def _blockage_lines(run: Recorded) -> list[str]:
    state, blockage = run.ending.state, run.ending.blockage
    if state is None or blockage is None:
        return []
    return [prose(f"Blockage: {blockage.sentence}"), *(f"    {printable(line)}" for line in state_lines(state))]


def _fault_lines(run: Recorded, violation: Violation) -> list[str]:
    if not run.steps:
        return ["This happens even without any faults."]
    is_check = violation.invariant == LAB_CHECKS
    steps = [*run.steps, (violation.time, "check failed" if is_check else "invariant violated")]
    lines = [wrapped(printable(f"{time:9.3f}s  {step}"), hanging=" " * 12) for time, step in steps]
    return ["Faults in this check:" if is_check else "Shortest failing run found:", *lines]


def _clue_lines(clues: Sequence[Clue]) -> list[str]:
    """Show each clue's location and source line. The first clue is the one to start from."""
    lines: list[str] = []
    for clue in clues:
        label = "Related:" if lines else styled("In your code:", Style.BOLD)
        lines.append(wrapped(f"{label} {printable(clue.place or clue.action)}", hanging="    "))
        if clue.excerpt.code:
            lines.append(f"    {printable(clue.excerpt.code)}")
        if clue.place:
            lines.append(wrapped(styled(f"({printable(clue.action)})", Style.DIM), indent="    "))
    return lines


def _earlier_part_lines(result: GraderResult, run: Recorded) -> list[str]:
    if run.missing not in _EARLIER_PARTS:
        return []
    condition, part, lab_part = _EARLIER_PARTS[run.missing]
    command = result.subject.command(lab_part if result.subject.lab else part)
    return [prose(f"{condition}, run:"), f"    {_command(command)}"]


def _titled(title: str, lines: Sequence[str]) -> list[str]:
    return [title, *map(printable, lines)] if lines else []


def verdict_paragraph(word: str, style: Style, text: str) -> str:
    return wrapped(f"{styled(word, style)}  {printable(text)}", hanging=" " * (len(word) + 2))


def prose(text: str, indent: str = "") -> str:
    return wrapped(printable(text), indent=indent)


def _command(command: str) -> str:
    return styled(printable(command), Style.COMMAND)


def _unchecked(result: GraderResult, *, failed: bool) -> list[str]:
    """List the unchecked invariants and their requirements, omitting requirements that were already listed.

    A run that `failed` ended early, so this omits invariants that simply hadn't been exercised yet.
    """
    groups = [group for group in result.unchecked if group.lacks or not failed]
    lines = []
    missing_facts = {fact for group in groups for fact in group.lacks}
    requirements: list[str] = []
    for last_fact, text in {"": "", **result.subject.enabled_by}.items():
        if last_fact in missing_facts:
            requirements.append(text)
        invariants = [
            invariant for group in groups for invariant in group.rules if (group.lacks or ("",))[-1] == last_fact
        ]
        if invariants:
            reason = f"requires {' and '.join(requirements)}" if last_fact else "not exercised by these runs"
            lines += [prose(", ".join(invariants), indent="    "), prose(reason, indent="        ")]
            requirements = []
    return lines

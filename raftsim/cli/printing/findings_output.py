"""The output of `raftsim test -keep-going`: a short paragraph for each finding, and a summary."""

from typing import Final

from raftsim.base.phrases import counted
from raftsim.cli.printing import grader_output
from raftsim.cli.printing.grader_output import prose, verdict_paragraph
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.grader.findings.investigation import MAX_FINDINGS, Details, Finding
from raftsim.grader.findings.issue_text import NO_MATCH, listed_seeds
from raftsim.grader.findings.sweep import FailedResult
from raftsim.grader.findings.sweep_report import SweepReport
from raftsim.grader.findings.symptoms import Kind, Symptom, describe_symptom
from raftsim.grader.invariants.rules import DESCRIPTIONS
from raftsim.trace.sentences import printable

LISTED_SEEDS: Final = 8
LISTED_STEPS: Final = 6
_INDENT: Final = "    "


def show(report: SweepReport) -> None:
    """Print the findings, followed by the verdict."""
    if not report.findings and report.is_complete and report.baseline is None:
        grader_output.show(report.result, None, as_json=False)
        return
    for number, finding in enumerate(report.findings[:MAX_FINDINGS], start=1):
        print("\n".join(_finding_lines(report, number, finding)), end="\n\n")
    print("\n".join([*_baseline_lines(report), *_summary_lines(report), *grader_output.warning_lines(report.warnings)]))
    if not report.findings:
        print("\n".join(grader_output.not_checked_lines(report.result)))


def announcement(symptom: Symptom, result: FailedResult) -> str:
    """Describe the first seed with a symptom in one line, while the sweep is still running."""
    label = f" (looks like {', '.join(symptom.issues)})" if symptom.issues else ""
    headline = describe_symptom(symptom, result.blockage, result.message) or result.text
    return printable(f"Seed {result.seed} failed: {headline}{label}")


def _finding_lines(report: SweepReport, number: int, finding: Finding) -> list[str]:
    group = finding.group
    invariant = group.symptom.invariant
    paragraphs = [f"Invariant: {DESCRIPTIONS[invariant]}"]
    if group.symptom.kind in (Kind.STUCK, Kind.BLOCKED, Kind.LOOP):
        paragraphs.append(f"In seed {group.example.seed}, {finding.description}")
    paragraphs.append(f"{counted(len(group.seeds), 'seed')}: {listed_seeds(group.seeds, LISTED_SEEDS)}")
    lines = [
        wrapped(f"{styled(f'{number}. {invariant}:', Style.BOLD)} {printable(finding.headline)}", hanging=_INDENT),
        *(prose(paragraph, _INDENT) for paragraph in [*paragraphs, *finding.problem.splitlines()[-1:]]),
        *_match_lines(report, finding),
    ]
    replay = suggestion("Replay", printable(report.subject.replay(group.example.seed)), indent=_INDENT)
    details = finding.details
    if details is None:
        return [*lines, replay]
    files = [f"{_INDENT}Report: {printable(str(details.markdown))}", f"{_INDENT}View:   {details.reported.page}"]
    return [*lines, *_place_lines(details), *_fault_lines(details), replay, *files]


def _match_lines(report: SweepReport, finding: Finding) -> list[str]:
    if not report.subject.library:
        return []
    lines = []
    for issue in report.subject.known_issues(finding.group.symptom.issues):
        lines += [prose(f"Looks like {issue.reference}: {issue.title}", _INDENT), f"{_INDENT * 2}{issue.url}"]
    return lines or [prose(NO_MATCH, _INDENT)]


def _place_lines(details: Details) -> list[str]:
    places = [clue.place for clue in details.reported.run.clues if clue.place]
    return [prose(f"In the code: {place}", _INDENT) for place in places[:1]]


def _fault_lines(details: Details) -> list[str]:
    steps = details.reported.run.steps
    if not steps:
        return [f"{_INDENT}This happens even without any faults."]
    if not details.is_shrunk:
        return []
    if details.is_cut_short and len(steps) > LISTED_STEPS + 1:
        kept = f"{len(details.result.plan.faults)} of {details.drawn_faults} faults"
        return [prose(f"Shrinking stopped at its limit, with {kept} left. Raise it with -shrink-effort.", _INDENT)]
    listed = steps if len(steps) <= LISTED_STEPS + 1 else steps[:LISTED_STEPS]
    lines = [wrapped(printable(f"{_INDENT}{time:9.3f}s  {step}"), hanging=" " * 16) for time, step in listed]
    rest = [f"{' ' * 16}({len(steps) - len(listed):,} more steps in the report)"] if listed != steps else []
    return [f"{_INDENT}Shortest failing run found:", *lines, *rest]


def _baseline_lines(report: SweepReport) -> list[str]:
    known = [
        f"{finding.headline} (seed {finding.group.example.seed}, {counted(len(finding.group.seeds), 'seed')} in all)"
        for finding in report.known
    ]
    gone = [finding.text for finding in report.gone]
    lines = []
    for title, items in (("Known from the baseline:", known), ("Gone, or too rare for these seeds:", gone)):
        if items:
            entries = [wrapped(printable(f"  - {item}"), hanging=_INDENT) for item in items[:MAX_FINDINGS]]
            rest = [f"{_INDENT}({len(items) - len(entries):,} more)"] if len(items) > len(entries) else []
            lines += [title, *entries, *rest, ""]
    return lines


def _verdict(report: SweepReport) -> str:
    name = report.subject.name
    seeds = counted(len(report.sweep.results), "seed")
    if report.findings:
        findings = counted(len(report.findings), "new finding" if report.baseline else "finding")
        failures = sum(len(finding.group.seeds) for finding in report.findings)
        return verdict_paragraph("FAIL", Style.BAD, f"{name}: {findings}, {failures:,} of {seeds} failed")
    summary = f"{name}: no {'new findings' if report.baseline else 'violations found'} in {seeds}"
    if report.is_conclusive:
        return verdict_paragraph("PASS", Style.GOOD, summary)
    return verdict_paragraph("UNKNOWN", Style.WARNING, summary)


def _summary_lines(report: SweepReport) -> list[str]:
    sweep = report.sweep
    notes = []
    if not report.is_complete:
        notes.append(f"The sweep stopped before it had run all {len(sweep.seeds):,} seeds.")
    if undecided := report.result.undecided:
        first = undecided[0]
        notes.append(f"{counted(len(undecided), 'seed')} couldn't be decided (seed {first.seed}: {first.text}).")
    if len(report.findings) > MAX_FINDINGS:
        notes.append(f"Only the {MAX_FINDINGS} most frequent findings are shown. Use -json to list them all.")
    if any(not finding.details and not finding.problem for finding in report.findings[:MAX_FINDINGS]):
        notes.append("To get a missing report, run the finding's replay command.")
    return [_verdict(report), *(prose(note, " " * 6) for note in notes)]

"""Formats a diagnosis for the terminal: the verdict first, then the findings, and then the repair."""

from collections.abc import Iterable, Iterator

from raftsim.cli.printing.results import INDENT, command_line
from raftsim.cli.printing.tables import escaped
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.cli.printing.verdict_output import format_headline
from raftsim.ops.why import status_reasons
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.ops.why.findings import Finding, Step
from raftsim.ops.why.gaps import printed_notes
from raftsim.ops.why.repair.plan import Repair
from raftsim.ops.why.report import further_reasons, remarks, reporting_status
from raftsim.ops.why.verdict import verdict_of


def format_diagnosis(diagnosis: Diagnosis) -> str:
    verdict = format_headline(verdict_of(diagnosis))
    repair = diagnosis.repair
    paragraphs = [verdict, *(_finding_text(finding, with_steps=repair is None) for finding in diagnosis.findings)]
    status, details = reporting_status(diagnosis), further_reasons(diagnosis)
    if status and details:
        title = f"As reported by {status_reasons.label(status, status['id'])}:"
        paragraphs.append(format_lines([title, *(INDENT + sentence for sentence in details)]))
    if repair:
        paragraphs += _repair_paragraphs(repair)
    paragraphs += ("\n".join(map(_step_text, remarks(diagnosis))), format_lines(printed_notes(diagnosis)))
    return "\n\n".join(filter(None, paragraphs))


def format_lines(lines: Iterable[str]) -> str:
    """Join and wrap lines that contain text from servers, which must not be able to control the terminal."""
    return wrapped("\n".join(map(escaped, lines)))


def _finding_text(finding: Finding, *, with_steps: bool) -> str:
    summary = wrapped(styled(escaped(finding.summary), Style.BOLD))
    evidence = [format_lines([f"  - {sentence}"]) for sentence in finding.evidence]
    return "\n".join([summary, *evidence, *map(_step_text, finding.steps if with_steps else ())])


def _repair_paragraphs(repair: Repair) -> Iterator[str]:
    if repair.steps:
        title = wrapped(styled("To repair the cluster, follow these steps, and then check again:", Style.BOLD))
        yield "\n".join([title, *(_step_text(step, f"{number}. ") for number, step in enumerate(repair.steps, 1))])
    if repair.fallbacks:
        title = styled("If that isn't possible:", Style.BOLD)
        yield "\n".join([title, *(_step_text(step, "- ") for step in repair.fallbacks)])


def _step_text(step: Step, marker: str = "") -> str:
    sentence = f"{step.instruction}:" if step.command else step.as_line()
    text = wrapped(marker + escaped(sentence), hanging=" " * len(marker))
    return f"{text}\n{command_line(escaped(step.command))}" if step.command else text

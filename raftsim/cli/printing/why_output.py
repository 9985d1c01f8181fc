"""Formats a diagnosis for the terminal: the verdict first, then each finding with its commands on separate lines."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from raftsim.cli.printing.tables import escaped
from raftsim.ops.why import status_reasons
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.ops.why.findings import Finding, Step
from raftsim.ops.why.report import headline, reasons, remarks, reporting_status

_INDENT: Final = "    "


def format_diagnosis(diagnosis: Diagnosis) -> str:
    paragraphs = [[headline(diagnosis)], *map(_finding_lines, diagnosis.findings)]
    paragraphs.append([line for step in remarks(diagnosis) for line in _step_lines(step)])
    status, details = reporting_status(diagnosis), reasons(diagnosis)
    if status and details:
        title = f"As reported by {status_reasons.label(status, status['id'])}:"
        paragraphs.append([title, *(_INDENT + sentence for sentence in details)])
    return "\n\n".join(format_lines(lines) for lines in paragraphs if lines)


def format_lines(lines: Iterable[str]) -> str:
    """Join lines that contain text from servers, which must not be able to control the terminal."""
    return "\n".join(map(escaped, lines))


def _finding_lines(finding: Finding) -> list[str]:
    evidence = [f"  - {sentence}" for sentence in finding.evidence]
    return [finding.summary, *evidence, *(line for step in finding.steps for line in _step_lines(step))]


def _step_lines(step: Step) -> list[str]:
    return [f"{step.instruction}:", _INDENT + step.command] if step.command else [step.as_line()]

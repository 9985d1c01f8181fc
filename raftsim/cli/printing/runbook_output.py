"""The output of `raftsim plan -runbook`, as text or JSON."""

from collections.abc import Iterator
from dataclasses import asdict
from typing import Any, Final

from raftsim.cli.printing.results import INDENT, command_line
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.runbook import NoRunbook, RunbookStep, Section, runbook
from raftsim.ops.plan.safe_order import Suggestion
from raftsim.trace.sentences import printable

_MARGIN: Final = "   "


def text(assessment: Assessment, suggestion: Suggestion | None) -> str:
    """Return the runbook for the plan or its safe order, or the reason that there isn't one."""
    chosen = _chosen(assessment, suggestion)
    try:
        sections = _sections(chosen)
    except NoRunbook as reason:
        return wrapped(f"There's no runbook, because {reason}.")
    if chosen is not assessment:
        lines = ["Runbook for the safe order:"]
    elif assessment.unknowns:
        lines = ["Runbook (don't start until you know that the plan is safe):"]
    else:
        lines = ["Runbook:"]
    for section in sections:
        title = printable(f"{section.number}. {section.title or 'Before you start'}")
        lines += ["", wrapped(styled(title, Style.BOLD))]
        lines += [line for step in section.steps for line in _lines(step)]
        lines += [wrapped(printable(f"Note: {note}"), indent=_MARGIN) for note in section.notes]
    return "\n".join(lines)


def _lines(step: RunbookStep) -> Iterator[str]:
    phrase = printable(_phrase(step))
    yield wrapped(phrase[0].upper() + phrase[1:] + (":" if step.command else "."), indent=_MARGIN)
    if step.command:
        yield command_line(printable(step.command), _MARGIN + INDENT)


def _phrase(step: RunbookStep) -> str:
    place = f"on {step.server}, " if step.server else ""
    if step.action == "wait":
        return f"wait {step.seconds:g} s" + (f" to {step.description}" if step.description else "")
    if step.action == "verify":
        return f"{place}{'wait until' if step.step else 'check that'} {step.description}"
    return place + step.description


def plain(assessment: Assessment, suggestion: Suggestion | None) -> dict[str, Any]:
    """Return the runbook's keys for `-json`. Their values are None if there's no runbook."""
    chosen = _chosen(assessment, suggestion)
    try:
        sections = _sections(chosen)
    except NoRunbook:
        return dict.fromkeys(("runbook", "runbook_steps", "runbook_for"))
    return {
        "runbook": [_summary(section) for section in sections[1:]],
        "runbook_steps": [asdict(step) for section in sections for step in section.steps],
        "runbook_for": "plan" if chosen is assessment else "safe_order",
    }


def _summary(section: Section) -> dict[str, Any]:
    def phrase(step: RunbookStep) -> str:
        return f"{_phrase(step)}: `{step.command}`" if step.command else _phrase(step)

    return {
        "step": section.title,
        "commands": [phrase(step) for step in section.steps if step.action != "verify"],
        "check": ", then ".join(phrase(step) for step in section.steps if step.action == "verify"),
        "when": " ".join(section.notes),
    }


def _chosen(assessment: Assessment, suggestion: Suggestion | None) -> Assessment:
    return assessment if suggestion is None or suggestion.order is None else suggestion.order


def _sections(assessment: Assessment) -> list[Section]:
    """Return the runbook of a plan that works. Raises NoRunbook."""
    if any(row.ends_plan for row in assessment.rows):
        raise NoRunbook("the plan doesn't work")
    if not assessment.works:
        raise NoRunbook("a step can't be checked")
    return runbook(assessment.plan)

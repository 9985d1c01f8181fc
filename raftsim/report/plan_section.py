"""The report's section on a maintenance plan: the verdict, and the fault tolerance after each step."""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.report.html import Html, tag
from raftsim.report.html_document import kind, sign
from raftsim.report.widgets import table


@dataclass(frozen=True, slots=True)
class PlanStep:
    """`step`: as the operator types it. `status`: a few words, such as `1 may fail`. `detail`: sentences.

    `time_s`: the moment right after the step; None if the run ended before it.
    """

    step: str
    status: str
    safe: bool
    detail: str
    time_s: float | None


@dataclass(frozen=True, slots=True)
class PlanRun:
    """One run of the report. `title`: the label of the link to it."""

    title: str
    verdict: str
    safe: bool
    steps: tuple[PlanStep, ...]


def plan_section(plan: PlanRun) -> Html:
    """The verdict as the heading of the report, and a table of the steps."""
    rows = ((step.step, _status(step), step.detail) for step in plan.steps)
    return tag(
        "div",
        tag("h1", plan.verdict),
        table(plan.title, ("Step", "Afterwards", "In words"), rows, fold=False),
    )


def _status(step: PlanStep) -> Html:
    verdict = "pass" if step.safe else "violated"
    return tag("b", f"{sign(verdict)}\N{NO-BREAK SPACE}{step.status}", class_=kind(verdict))

"""Render the report's maintenance plan section: the verdict, and the fault tolerance after each step."""

from dataclasses import dataclass

from raftsim.report.html import Html, tag
from raftsim.report.html_document import kind, sign
from raftsim.report.widgets import table


@dataclass(frozen=True, slots=True)
class PlanStep:
    """One step of a plan.

    `step` is the step as the operator types it. `status` is a short summary of the remaining fault tolerance, and
    `detail` explains it in full sentences. `time_s` is the time right after the step, or None if the run ended first.
    """

    step: str
    status: str
    safe: bool
    detail: str
    time_s: float | None


@dataclass(frozen=True, slots=True)
class PlanRun:
    """One run in a plan's report. `title` is the text of the link to the run."""

    title: str
    verdict: str
    safe: bool
    steps: tuple[PlanStep, ...]


def plan_section(plan: PlanRun) -> Html:
    """Render the verdict as the report's heading, followed by a table of the steps."""
    rows = ((step.step, _status(step), step.detail) for step in plan.steps)
    return tag(
        "div",
        tag("h1", plan.verdict),
        table(plan.title, ("Step", "Result", "Details"), rows, fold=False),
    )


def _status(step: PlanStep) -> Html:
    verdict = "pass" if step.safe else "violated"
    return tag("b", f"{sign(verdict)}\N{NO-BREAK SPACE}{step.status}", class_=kind(verdict))

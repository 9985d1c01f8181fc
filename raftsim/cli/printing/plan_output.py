"""The output of `raftsim plan`: the verdict, a table of the steps, and the assumptions, as text or JSON."""

from collections.abc import Iterator
from dataclasses import asdict
from statistics import median
from typing import Any, Final

from raftsim.base.phrases import counted
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.results import command_line, verdict_line
from raftsim.cli.printing.terminal import Style, wrapped
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.downtime import Downtime
from raftsim.ops.plan.outcomes import IMPOSSIBLE, OUTAGE, SAFE
from raftsim.ops.plan.plan import format_step
from raftsim.ops.plan.safe_order import Suggestion
from raftsim.ops.plan.step_safety import Row
from raftsim.ops.plan.verdict_text import details, prediction, rounded, verdict

_OUTCOME_STYLES: Final = {SAFE: Style.GOOD, OUTAGE: Style.BAD, IMPOSSIBLE: Style.BAD}
_HEADINGS: Final = (
    ("", "", "", "", "Failures", "Write", "Write downtime after"),
    ("", "Step", "Voters", "Up", "tolerated", "downtime", "one more failure"),
)


def text(assessment: Assessment, suggestion: Suggestion | None, *, detailed: bool) -> str:
    """Return the verdict, the table of steps, and the assumptions.

    If `detailed` is true, also include the table for the suggested order, or the reason that there isn't one.
    """
    paragraphs = [
        verdict_line(verdict(assessment), _OUTCOME_STYLES.get(assessment.outcome, Style.WARNING)),
        "\n".join(_unknowns(assessment)),
        wrapped("\n".join(details(assessment))),
        table(assessment),
        "" if suggestion is None else _suggested(suggestion, detailed=detailed),
        wrapped("\n    ".join(("Assumptions:", *assessment.assumptions))) if assessment.assumptions else "",
    ]
    return "\n\n".join(filter(None, paragraphs))


def _unknowns(assessment: Assessment) -> Iterator[str]:
    for number, unknown in enumerate(assessment.unknowns):
        if number:  # the verdict has the first reason
            yield wrapped(f"Also, {unknown.reason}.")
        yield wrapped(unknown.advice)
        if unknown.command:
            yield command_line(unknown.command)


def _suggested(suggestion: Suggestion, *, detailed: bool) -> str:
    if suggestion.order is None:
        return wrapped(suggestion.reason) if detailed else ""
    introduction = "Safe order:"
    if suggestion.added:
        introduction = f"{suggestion.reason} With {counted(suggestion.added, 'more server')}, this order is safe:"
    order = f"{wrapped(introduction)}\n{command_line('; '.join(_typed_steps(suggestion.order)))}"
    return f"{order}\n\n{table(suggestion.order)}" if detailed else order


def _typed_steps(assessment: Assessment) -> list[str]:
    return [format_step(step) for step in assessment.plan.steps]


def table(assessment: Assessment) -> str:
    """Return a table with each step's voters, tolerated failures, and write downtime."""
    return fitted_table([_cells(number, row) for number, row in enumerate(assessment.rows)], headings=_HEADINGS)


def _cells(number: int, row: Row) -> tuple[str | Cell, ...]:
    name = row.step or "(start)"
    if row.problem is not None and row.problem.refused:
        return str(number), name, Cell("fails", Style.BAD)
    members = row.members
    tolerance = Cell(str(max(0, row.tolerance)), Style.WARNING if row.tolerance <= 0 else None)
    counts = (str(len(members.voters)), str(len(members.working)), tolerance)
    downtime = Cell(prediction(row.downtime, row.pause), Style.BAD if row.ends_plan else None)
    with_failure = "" if row.ends_plan else prediction(row.downtime_with_failure, row.with_failure)
    return (str(number), name, *counts, downtime, with_failure)


def plain(assessment: Assessment, suggestion: Suggestion | None) -> dict[str, Any]:
    """Return the result for `-json`."""
    order = suggestion and suggestion.order
    pause = rounded(assessment.longest_pause)
    return {
        "schema": "raftsim.plan/1",
        "safe": assessment.outcome == SAFE,
        "outcome": assessment.outcome,
        "assumed_outcome": assessment.assumed_outcome,
        "verdict": verdict(assessment),
        "details": list(details(assessment)),
        "unknowns": [asdict(unknown) for unknown in assessment.unknowns],
        "assumptions": assessment.assumptions,
        "longest_pause_s": pause and pause.most_s,
        "pause_s": pause,
        "downtime": _plain_downtime(assessment.longest_downtime),
        "assumed_up": assessment.plan.cluster.assumed_up,
        "step": assessment.first_problem,
        "worst_step": assessment.worst_step,
        "safe_order": _typed_steps(order) if order else None,
        "steps": [_plain_row(row) for row in assessment.rows],
    }


def _plain_row(row: Row) -> dict[str, Any]:
    failure = row.problem and row.problem.failure
    return {
        "step": row.step,
        "voters": row.members.voters,
        "working": row.members.working,
        "may_fail": row.tolerance,
        "runs": len(row.pauses_s),
        "median_s": round(median(row.pauses_s), 6) if row.pauses_s else None,
        "worst_s": round(row.worst_s, 6) if row.pauses_s else None,
        "pause_s": rounded(row.pause),
        "pause_with_failure_s": rounded(row.with_failure),
        "downtime": _plain_downtime(row.downtime),
        "downtime_with_failure": _plain_downtime(row.downtime_with_failure),
        "safe": row.problem is None,
        "failure": failure and {"kind": failure.kind, "servers": failure.servers},
        "lost_zone": row.lost_zone and row.lost_zone.failure and row.lost_zone.failure.zone,
    }


def _plain_downtime(downtime: Downtime | None) -> dict[str, float] | None:
    return None if downtime is None else {key: round(time_s, 3) for key, time_s in downtime._asdict().items()}

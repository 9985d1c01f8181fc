"""The output of `raftsim plan`: the verdict, a table of the steps, and the runbook, as text or JSON."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from itertools import pairwise
from statistics import median
from typing import Any

from raftsim.cli.printing.counts import counted
from raftsim.cli.printing.tables import columnize
from raftsim.ops.plan.runbook import Entry, NoRunbook, runbook
from raftsim.ops.plan.safe_order import Suggestion
from raftsim.ops.plan.step_safety import Assessment, Row
from raftsim.ops.plan.verdict_text import NO_PAUSE_S, rounded, span, step_position, verdict, why_impossible


def text(assessment: Assessment, suggestion: Suggestion | None, *, detailed: bool) -> str:
    """Return the verdict and the table of steps.

    If `detailed` is true, also include the table for the suggested order, or the reason that there isn't one.
    """
    verdict_line = verdict(assessment)
    if suggestion is not None and suggestion.order is not None and not suggestion.added:
        verdict_line += f" Safe order: {in_order(suggestion.order)}."
    lines = [_baseline(assessment), verdict_line]
    if (obstacle := why_impossible(assessment)) != verdict(assessment):
        lines.append(obstacle)
    lines += [_lost_zone(assessment), _assumed(assessment), *_removals(assessment)]
    lines = [*filter(None, lines), "", table(assessment)]
    if detailed and suggestion is not None:
        lines += ["", _suggested(suggestion)]
    return "\n".join(lines)


def _baseline(assessment: Assessment) -> str:
    """Describe the downtime if nothing else fails.

    Returns "" if the plan doesn't work even then, in which case the verdict explains why.
    """
    if (pause := assessment.longest_pause) is None:
        return ""
    downtime = "do not pause" if pause.most_s < NO_PAUSE_S else f"pause for {span(pause)}"
    return f"The plan itself works: writes {downtime}."


def _lost_zone(assessment: Assessment) -> str:
    """Describe whether the cluster survives the loss of a whole zone, or return "" if no zone has two servers."""
    number = assessment.first_lost_zone
    if number is None:
        return "The failure of a whole zone is survived, too." if assessment.has_lost_zones else ""
    problem = assessment.rows[number].lost_zone
    assert problem is not None
    assert problem.failure is not None
    return f"If the whole zone {problem.failure.zone} fails {step_position(assessment, number)}, writes stop."


def _assumed(assessment: Assessment) -> str:
    """Return a caveat that the results assume every server marked `up: unknown` is up."""
    if not (names := assessment.plan.assumed_up):
        return ""
    return f"All this holds only if {' and '.join(names)} {'is' if len(names) == 1 else 'are'} up, which is not known."


def _removals(assessment: Assessment) -> Iterator[str]:
    """Yield a warning for each step that relies on autopilot to remove a voter.

    The timing of that removal varies, and a cluster may have it disabled.
    """
    for number, (before, row) in enumerate(pairwise(assessment.rows), 1):
        removed = sorted({*before.members.voters} - {*before.members.working, *row.members.voters, *row.servers})
        if removed and row.members.voters and row.verb not in ("remove", "change", "demote", "peers_json"):
            yield f"Step {number} needs the autopilot to have removed {' and '.join(removed)}: see that it has."


def _suggested(suggestion: Suggestion) -> str:
    if suggestion.order is None:
        return suggestion.reason
    if not suggestion.added:
        return f"The safe order:\n\n{table(suggestion.order)}"
    servers = counted(suggestion.added, "more server")
    steps = in_order(suggestion.order)
    return f"{suggestion.reason} With {servers} there is one: {steps}.\n\n{table(suggestion.order)}"


def table(assessment: Assessment) -> str:
    """Return a table with each step's voters, tolerated failures, and write downtime."""
    heading = ("", "Step", "Voters", "Up", "May fail", "Pause", "With a failure")
    return columnize([heading, *(_cells(number, row) for number, row in enumerate(assessment.rows))])


def _cells(number: int, row: Row) -> tuple[str, ...]:
    name = row.step or "(now)"
    if row.problem is not None and row.problem.refused:
        return str(number), name, "refused"
    members = row.members
    counts = (str(len(members.voters)), str(len(members.working)), str(max(0, row.spare)))
    with_failure = "" if row.problem is not None and row.problem.failure is None else span(row.with_failure)
    return (str(number), name, *counts, span(row.pause), with_failure)


def runbook_text(assessment: Assessment, suggestion: Suggestion | None) -> str:
    """Return the runbook for the plan or its safe order, or the reason that there isn't one."""
    try:
        entries = _runbook(assessment, suggestion)
    except NoRunbook as error:
        return str(error)
    is_order = suggestion is not None and suggestion.order is not None
    lines = ["The runbook of the safe order:" if is_order else "The runbook:"]
    for number, entry in enumerate(entries, 1):
        lines += [
            "",
            f"{number}. {entry.step}",
            *(f"   - {line}" for line in (entry.when, *entry.commands, entry.check) if line),
        ]
    return "\n".join(lines)


def plain_runbook(assessment: Assessment, suggestion: Suggestion | None) -> list[dict[str, Any]] | None:
    """Return the runbook for `-json`, or None if there isn't one."""
    try:
        entries = _runbook(assessment, suggestion)
    except NoRunbook:
        return None
    return [asdict(entry) for entry in entries]


def _runbook(assessment: Assessment, suggestion: Suggestion | None) -> list[Entry]:
    """Return the runbook entries, or raise NoRunbook."""
    if suggestion is not None and suggestion.order is not None:
        return runbook(suggestion.order.plan)
    if assessment.longest_pause is None:
        raise NoRunbook("There is no runbook, because the plan does not work.")
    return runbook(assessment.plan)


def in_order(assessment: Assessment) -> str:
    """Format the steps as a phrase, such as `add n6, promote n6, then remove n2`."""
    *steps, last = [row.step for row in assessment.rows[1:]]
    return ", then ".join(filter(None, (", ".join(steps), last)))


def plain(assessment: Assessment, suggestion: Suggestion | None) -> dict[str, Any]:
    """Return the result for `-json`."""
    order = suggestion and suggestion.order
    pause = rounded(assessment.longest_pause)
    return {
        "schema": "raftsim.plan/1",
        "safe": assessment.first_problem is None,
        "verdict": verdict(assessment),
        "longest_pause_s": pause and pause.most_s,
        "pause_s": pause,
        "assumed_up": assessment.plan.assumed_up,
        "step": assessment.first_problem,
        "safe_order": [row.step for row in order.rows[1:]] if order else None,
        "steps": [_plain_row(row) for row in assessment.rows],
    }


def _plain_row(row: Row) -> dict[str, Any]:
    failure = row.problem and row.problem.failure
    return {
        "step": row.step,
        "voters": row.members.voters,
        "working": row.members.working,
        "may_fail": row.spare,
        "runs": len(row.pauses_s),
        "median_s": round(median(row.pauses_s), 6) if row.pauses_s else None,
        "worst_s": round(row.worst_s, 6) if row.pauses_s else None,
        "pause_s": rounded(row.pause),
        "pause_with_failure_s": rounded(row.with_failure),
        "safe": row.problem is None,
        "failure": failure and {"kind": failure.kind, "servers": failure.servers},
        "lost_zone": row.lost_zone and row.lost_zone.failure and row.lost_zone.failure.zone,
    }

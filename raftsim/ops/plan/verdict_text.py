"""Describes a plan's assessment in sentences, which the terminal output and the report share."""

from __future__ import annotations

from math import ceil, floor
from typing import Final

from raftsim.ops.plan.further_failures import DISK, LINK, Failure
from raftsim.ops.plan.plan import ELECTIONS
from raftsim.ops.plan.step_safety import Assessment, Pause, Row

SAFE = "Safe: any one further failure is survived."
NO_PAUSE_S: Final = 0.1  # a write may take so long at any time


def verdict(assessment: Assessment) -> str:
    """One sentence on the first problem."""
    number = assessment.first_problem
    if number is None:
        return SAFE
    row = assessment.rows[number]
    assert row.problem is not None
    if row.problem.refused or row.problem.unmet:
        return why_impossible(assessment)
    if row.problem.failure is not None:
        place = f"Right after step {number} ({row.step})" if number else "Before step 1"
        return f"{place} nothing else may fail: {consequence(row)}"
    if not number and row.members.spare < 0:
        return "Not safe: the cluster accepts no writes even before step 1, because too few voters are up."
    return f"Not safe {step_position(assessment, number)}: {consequence(row)}"


def step_position(assessment: Assessment, number: int) -> str:
    return f"at step {number} ({assessment.rows[number].step})" if number else "before step 1"


def why_impossible(assessment: Assessment) -> str:
    """The step that the cluster refuses, or the check that fails, which ends the plan, and why; "" if there is none."""
    row, number = assessment.rows[-1], len(assessment.rows) - 1
    if row.problem is None or not (reason := row.problem.refused or row.problem.unmet):
        return ""
    place = f"{'at' if row.problem.refused else 'after'} step {number} ({row.step})" if number else "before step 1"
    return f"Not possible {place}: {reason.removesuffix('.')}."


def consequence(row: Row) -> str:
    """The end of a sentence on a step that is not safe."""
    problem = row.problem
    assert problem is not None
    if problem.unmet:
        return f"{problem.unmet}."
    failure = problem.failure
    condition = f"if {event(failure)} then, " if failure is not None else ""
    if row.verb == "readdress":
        return f"{condition}writes stop, because the others look for a moved server at its old address."
    enough = row.members.spare >= (0 if failure is None else 1)
    # A lost disk is the first problem only if the cluster survives the death of the same server.
    if enough or (failure is not None and failure.kind == DISK):
        return (
            f"{condition}no write is acknowledged within {ELECTIONS} election timeouts."
            " The network may be too slow for these timeouts, or cut."
        )
    if failure is None:
        return "writes stop then, without any further failure."
    end = "until it is repaired" if failure.kind == LINK else "until it returns"
    return f"{condition}writes stop {end if problem.mended else 'and do not go on after its return'}."


def event(failure: Failure) -> str:
    """The failure as in `n4 dies`."""
    if failure.kind == LINK:
        return f"the link between {' and '.join(failure.servers)} breaks"
    return f"{failure.servers[0]} {'loses its disk' if failure.kind == DISK else 'dies'}"


def span(pause: Pause | None) -> str:
    """Such as `0.8 to 5 s`."""
    if (ends := rounded(pause)) is None:
        return "no end"
    return "none" if ends.most_s < NO_PAUSE_S else f"{ends.least_s:g} to {ends.most_s:g} s"


def rounded(pause: Pause | None) -> Pause | None:
    """The range in tenths of a second. Rounding makes it no narrower."""
    if pause is None or pause.most_s < NO_PAUSE_S:
        return pause and Pause(0.0, round(pause.most_s, 6))
    return Pause(floor(pause.least_s * 10) / 10, ceil(pause.most_s * 10) / 10)

"""Describes a plan's assessment in sentences, which the terminal output and the report share."""

from collections.abc import Iterator
from math import ceil, floor
from typing import Final

from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.downtime import Downtime
from raftsim.ops.plan.further_failures import DISK, LINK, Failure
from raftsim.ops.plan.outcomes import AT_RISK, OUTAGE, SAFE, UNKNOWN
from raftsim.ops.plan.plan import ELECTIONS
from raftsim.ops.plan.step_safety import Pause, Row

NO_PAUSE_S: Final = 0.1  # any write can take this long


def verdict(assessment: Assessment) -> str:
    """Return one line with the worst outcome."""
    outcome = assessment.outcome
    if outcome == SAFE:
        unchecked = "" if assessment.plan.cluster.probed else " (not checked: idle disks, packet loss)"
        return f"SAFE: the cluster tolerates one more failure at every step{unchecked}"
    if outcome == UNKNOWN:
        return f"CAN'T TELL: {assessment.unknowns[0].reason}"
    number, problem = assessment.worst_step, assessment.worst_problem
    assert number is not None
    assert problem is not None
    if outcome == OUTAGE:
        if number == 0:
            return "OUTAGE: the cluster doesn't accept writes even before step 1"
        return f"OUTAGE: writes stop at {_step(assessment, number)}"
    if outcome == AT_RISK:
        return f"AT RISK: no fault tolerance {_position(assessment, number)}"
    if problem.refused:
        return f"IMPOSSIBLE: {_step(assessment, number)} fails"
    return f"IMPOSSIBLE: a check fails {_position(assessment, number)}"


def details(assessment: Assessment) -> Iterator[str]:
    """Yield the sentences that explain the verdict, gravest first."""
    if (pause := assessment.longest_pause) is not None:
        condition = "the assumptions below hold and nothing else fails" if assessment.unknowns else "nothing else fails"
        yield f"If {condition}, the plan completes with {_longest(assessment.longest_downtime, pause)}."
    if assessment.unknowns and assessment.assumed_outcome == SAFE:
        yield "Under those assumptions, the cluster also tolerates one more failure at every step."
    for number in dict.fromkeys((assessment.worst_step, assessment.first_problem)):
        if number is not None:
            row = assessment.rows[number]
            if assessment.unknowns and row.ends_plan:
                yield f"Under the assumptions below, the plan fails at {_step(assessment, number)}."
            yield consequence(row, f"right after step {number}" if number else "before step 1")
    if (number := assessment.first_lost_zone) is not None:
        problem = assessment.rows[number].lost_zone
        assert problem is not None
        assert problem.failure is not None
        yield f"If all of zone {problem.failure.zone} fails {_position(assessment, number)}, writes stop."
    elif assessment.outcome == SAFE and assessment.survives_zone_loss:
        yield "The cluster also survives the loss of any one zone."


def _longest(downtime: Downtime | None, pause: Pause) -> str:
    if pause.most_s < NO_PAUSE_S:
        return "no write downtime"
    return f"{prediction(downtime, pause)} of write downtime in its worst step"


def _step(assessment: Assessment, number: int) -> str:
    return f"step {number} ({assessment.rows[number].step})" if number else "the start"


def _position(assessment: Assessment, number: int) -> str:
    return f"after {_step(assessment, number)}" if number else "before step 1"


def consequence(row: Row, when: str = "now") -> str:
    """Explain why a step isn't safe. `when` is the time of the further failure."""
    problem = row.problem
    assert problem is not None
    if reason := problem.refused or problem.unmet:
        return f"Reason: {reason.removesuffix('.')}."
    if problem.alarms:
        return f"The cluster rejects writes until you clear its alarms: {', '.join(problem.alarms)}."
    failure, members = problem.failure, row.members
    if failure is None and members.tolerance < 0:
        quorum = len(members.voters) // 2 + 1
        return f"Quorum is lost ({len(members.working)}/{len(members.voters)} voters up, {quorum} required)."
    condition = "Even if nothing else fails" if failure is None else f"If {event(failure)} {when}"
    # A lost disk is only the first problem if the cluster survives a crash of the same server.
    if failure is None or members.tolerance > 0 or failure.kind == DISK:
        if row.verb == "readdress":
            return f"{condition}, writes stop, because the other servers still use the moved server's old address."
        return (
            f"{condition}, no write is acknowledged within {ELECTIONS} election timeouts."
            " The network may be partitioned, or too slow for these timeouts."
        )
    if members.slow:
        return f"{condition}, writes may stall, because the quorum needs a slow server."
    repair = "the link is restored" if failure.kind == LINK else f"{failure.servers[0]} is back up"
    if problem.recovers:
        return f"{condition}, writes stop until {repair}."
    return f"{condition}, writes stop, and don't resume when {repair}."


def event(failure: Failure) -> str:
    """Describe a failure as a clause, such as `n4 fails`."""
    if failure.kind == LINK:
        return f"the link between {' and '.join(failure.servers)} breaks"
    return f"{failure.servers[0]} {'loses its disk' if failure.kind == DISK else 'fails'}"


def prediction(downtime: Downtime | None, pause: Pause | None) -> str:
    """Format a median and a 95th percentile, such as `2.9s (p95 3.7s)`, or the range if there are none."""
    if downtime is None or pause is None or pause.most_s < NO_PAUSE_S:
        return span(pause)
    median, p95 = (f"<{NO_PAUSE_S}s" if time_s < NO_PAUSE_S else f"{time_s:.1f}s" for time_s in downtime)
    return median if median == p95 else f"{median} (p95 {p95})"


def span(pause: Pause | None) -> str:
    """Format a range of downtime, such as `0.8-5s`."""
    if (ends := rounded(pause)) is None:
        return "indefinite"
    return "none" if ends.most_s < NO_PAUSE_S else f"{ends.least_s:g}-{ends.most_s:g}s"


def rounded(pause: Pause | None) -> Pause | None:
    """Round the range outward to tenths of a second."""
    if pause is None or pause.most_s < NO_PAUSE_S:
        return pause and Pause(0.0, round(pause.most_s, 6))
    return Pause(floor(pause.least_s * 10) / 10, ceil(pause.most_s * 10) / 10)

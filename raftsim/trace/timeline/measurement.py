"""Compute a run's figures from the periods in which its leaders could commit, its faults, and its writes."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from raftsim.trace.client_history import OK
from raftsim.trace.timeline.figures import Figures, InjectedFault, Outage
from raftsim.trace.timeline.leader_watch import RESOLUTION_S, Window, WorkingPeriod
from raftsim.trace.timeline.write_stalls import TimedRequest, commit_latency, longest_stall


@dataclass(frozen=True, slots=True)
class Leadership:
    """What the leaders proved. An outage of up to `resolution_s` can fall between two proofs."""

    periods: Sequence[WorkingPeriod]
    elections: int
    resolution_s: float = RESOLUTION_S


@dataclass(frozen=True, slots=True)
class Intervention:
    """A fault, or a repair if `fault` is None. On live servers, either one takes some time."""

    when: Window
    fault: InjectedFault | None = None


def measure(
    leadership: Leadership | None,
    interventions: Sequence[Intervention],
    requests: Sequence[TimedRequest],
    end_s: float,
) -> Figures:
    """Return the figures from time 0 to `end_s`. `leadership` is None if the servers couldn't be observed.

    `interventions` must be in time order. `requests` are those of the clients that write.
    """
    unmeasured = Figures(end_s, acknowledged_writes=sum(each.is_write and each.ended == OK for each in requests))
    if leadership is None:
        return unmeasured
    periods = sorted(
        (period for period in leadership.periods if period.start.latest_s <= end_s and period.end.latest_s >= 0),
        key=lambda period: period.start.latest_s,
    )
    if not periods:
        return replace(unmeasured, elections=leadership.elections)
    first_leader_s = max(0.0, periods[0].start.latest_s)
    faults = [each for each in interventions if each.fault is not None]
    repairs = [each for each in interventions if each.fault is None]
    outages = tuple(_outages(periods, faults, repairs, end_s))
    errors_s = [outage.precision_s for outage in outages] + [period.longest_wait_s for period in periods]
    if periods[-1].is_open and (untested := _cause_time(Window(periods[-1].certain_until_s, end_s), faults)):
        errors_s.append(end_s - untested.earliest_s)
    gaps = [(outage.start_s, outage.end_s) for outage in outages]
    return replace(
        unmeasured,
        first_leader_s=first_leader_s,
        outages=outages,
        precision_s=max(leadership.resolution_s, *errors_s),
        write_stall=longest_stall(requests, first_leader_s, end_s, gaps),
        commit_latency_s=commit_latency(requests, first_leader_s, gaps),
        elections=leadership.elections,
        last_fault=faults[-1].fault if faults else None,
    )


def _outages(
    periods: Sequence[WorkingPeriod], faults: Sequence[Intervention], repairs: Sequence[Intervention], end_s: float
) -> Iterator[Outage]:
    """Yield the gaps between the periods, which can overlap because an old leader learns late of a new one."""
    last = periods[0]
    for period in periods[1:]:
        if period.start.latest_s > last.certain_until_s:
            yield _outage(last, _cause_time(period.start, repairs) or period.start, period.leader, faults)
        if period.is_open or period.certain_until_s >= last.certain_until_s:
            last = period
    if not last.is_open and last.end.earliest_s <= end_s:
        yield _outage(last, Window(end_s, end_s), None, faults)


def _outage(before: WorkingPeriod, end: Window, next_leader: str | None, faults: Sequence[Intervention]) -> Outage:
    # A leader that didn't notice its successor can't vouch for any time after its last proof.
    earliest_s = before.end.earliest_s if before.end.earliest_s <= end.latest_s else before.certain_until_s
    unproven = Window(earliest_s, min(before.end.latest_s, end.latest_s))
    vulnerable = Window(unproven.earliest_s, min(before.end.latest_s + before.grace_s, end.latest_s))
    start = _cause_time(vulnerable, faults) or unproven
    if untested := _cause_time(Window(before.certain_until_s, earliest_s), faults):
        start = Window(untested.earliest_s, start.latest_s)  # An earlier fault may already have stopped the leader.
    start_s = _middle(start)
    start_error_s = max(start.latest_s - start_s, start_s - unproven.latest_s)
    precision_s = start_error_s + (end.latest_s - _middle(end))
    fault = _last_fault(vulnerable, before.leader, faults)
    return Outage(start_s, max(0.0, _middle(end) - start_s), precision_s, fault, before.leader, next_leader)


def _cause_time(window: Window, interventions: Sequence[Intervention]) -> Window | None:
    """Return the part of the window in which something was done to the cluster, or None if nothing was."""
    inside = [each.when for each in _overlapping(interventions, window)]
    if not inside:
        return None
    latest_s = max(when.latest_s for when in inside)
    return Window(max(window.earliest_s, inside[0].earliest_s), min(window.latest_s, latest_s))


def _last_fault(start: Window, leader: str, faults: Sequence[Intervention]) -> InjectedFault | None:
    """Return the last fault before an outage. If several coincide with its start, prefer the first on the leader."""
    for each in _overlapping(faults, start):
        if each.fault and each.fault.server == leader:
            return each.fault
    earlier = _count_started(faults, start.latest_s)
    return faults[earlier - 1].fault if earlier else None


def _overlapping(interventions: Sequence[Intervention], window: Window) -> Sequence[Intervention]:
    first = bisect_left(interventions, window.earliest_s, key=lambda each: each.when.latest_s)
    return interventions[first : _count_started(interventions, window.latest_s)]


def _count_started(interventions: Sequence[Intervention], by_s: float) -> int:
    return bisect_right(interventions, by_s, key=lambda each: each.when.earliest_s)


def _middle(window: Window) -> float:
    return (window.earliest_s + window.latest_s) / 2

"""Find the periods in which a cluster had no working leader."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from raftsim.trace.timeline.model import Span, Timeline
from raftsim.trace.timeline.read_faults import CUT, DOWN, PAUSED
from raftsim.trace.timeline.read_roles import LEADER


@dataclass(frozen=True, slots=True)
class LeaderGap:
    """A period with no leader able to commit. `next_leader` is "" if the gap lasted until the end of the run."""

    from_s: float
    to_s: float
    next_leader: str


def leader_gaps(timeline: Timeline) -> Iterator[LeaderGap]:
    """Yield the periods after the first election in which no leader could commit."""
    leaders = sorted(period for span in timeline.roles if span.what == LEADER for period in _working(span, timeline))
    until = leaders[0][1] if leaders else inf
    for from_s, to_s, name in leaders:
        if from_s > until:
            yield LeaderGap(until, from_s, name)
        until = max(until, to_s)
    if until < timeline.end_s:
        yield LeaderGap(until, timeline.end_s, "")


def _working(leader: Span, timeline: Timeline) -> Iterator[tuple[float, float, str]]:
    """Yield the periods in which a leader was running and could reach a majority."""
    from_s = leader.from_s
    end_s = timeline.end_of(leader)
    for fault in sorted(timeline.faults, key=lambda span: span.from_s):
        if (
            fault.server == leader.server
            and _blocks_commits(fault, timeline)
            and fault.from_s < end_s
            and timeline.end_of(fault) > from_s
        ):
            if fault.from_s > from_s:
                yield from_s, fault.from_s, leader.server
            from_s = timeline.end_of(fault)
    if from_s < end_s:
        yield from_s, end_s, leader.server


def _blocks_commits(fault: Span, timeline: Timeline) -> bool:
    """Return whether this fault prevents a leader from committing."""
    if fault.what != CUT:
        return fault.what in (DOWN, PAUSED)
    lost_peers = sum(name in fault.cut_from for name in timeline.servers)
    return 2 * lost_peers >= len(timeline.servers)

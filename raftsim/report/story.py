"""Summarize a run in a few sentences: its faults, membership changes, periods without a leader, and violations."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from math import inf
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.report.formatting import duration_text, span_text
from raftsim.report.report_model import Facts, OutputLine, Trace
from raftsim.trace.timeline.downtime_summary import downtime_summary
from raftsim.trace.timeline.leader_gaps import leader_gaps
from raftsim.trace.timeline.model import Span
from raftsim.trace.timeline.read_faults import CLOCK, CUT, DISK, DOWN, LINK, PAUSED, SLOW
from raftsim.trace.timeline.read_roles import LEADER
from raftsim.trace.timeline.write_stalls import WriteStall

MAX_SENTENCES: Final = 6  # maximum number of sentences in a summary
HARMLESS_STEPS: Final = frozenset(  # steps that don't disrupt the cluster
    {"until", "put", "get", "check", "pick", "run", "save", "say", "ask", "note", "expect"}
)

_Weighted = tuple[float, OutputLine]  # a sentence and the duration that it describes; the shortest are omitted first


def summary(trace: Trace | None, standstill: WriteStall | None) -> str:
    """Summarize how long the cluster had no leader and how long writes were stalled."""
    return downtime_summary(trace.timeline if trace else None, standstill, duration_text)


def story(trace: Trace) -> tuple[list[OutputLine], int]:
    """Return sentences about the longest-lasting events, in time order, and the number of omitted sentences."""
    sentences = [*_first_leader(trace), *_faults(trace), *_leaderless(trace), *_violations(trace), *_changes(trace)]
    chosen = sorted(sentences, key=lambda weighted: -weighted[0])[:MAX_SENTENCES]
    in_order = sorted((sentence for _, sentence in chosen), key=lambda sentence: sentence.time_s)
    return in_order, len(sentences) - len(chosen)


def live_summary(facts: Facts) -> tuple[list[OutputLine], int]:
    """Summarize a live run, whose events aren't recorded, from its disruptive steps and its leader changes."""
    lines = [line for step in facts.steps for line in step.told if not line.wrong and _matters(line)]
    return lines[:MAX_SENTENCES], len(lines[MAX_SENTENCES:])


def opening_s(facts: Facts, trace: Trace) -> float:
    """Return when the first leader began its campaign, or 0 if more than waiting happened before it won."""
    if not trace.elections:
        return 0.0
    first = trace.elections[0]
    times = (
        *(line.time_s for step in facts.steps for line in step.told if line.wrong or (line.verb and _matters(line))),
        *(fault.from_s for fault in trace.faults),
        *(change.time_s for change in trace.change_results),
        *(invariant.violation.time_s for invariant in trace.invariants if invariant.violation),
    )
    return 0.0 if any(time_s < first.time_s for time_s in times) else first.stood_s


def _matters(line: OutputLine) -> bool:
    """Return whether a line belongs in the summary. Harmless steps and non-leader role changes are excluded."""
    if line.role:
        return line.role == LEADER
    return line.verb not in HARMLESS_STEPS


def _first_leader(trace: Trace) -> Iterator[_Weighted]:
    if trace.elections:
        first = trace.elections[0]
        yield inf, OutputLine(first.time_s, f"{first.leader} is elected as the first leader.")


def _changes(trace: Trace) -> Iterator[_Weighted]:
    """Describe the membership changes. The last few outrank any fault, and the rest only fill free space."""
    for position, result in enumerate(trace.change_results):
        is_recent = position >= len(trace.change_results) - MAX_SENTENCES // 2
        yield trace.end_s if is_recent else 0.0, OutputLine(result.time_s, f"{result.text}.")


def _violations(trace: Trace) -> Iterator[_Weighted]:
    for invariant in trace.invariants:
        if invariant.violation is not None:
            yield (
                inf,
                OutputLine(invariant.violation.time_s, f"The '{invariant.name}' invariant is violated.", wrong=True),
            )


def _leaderless(trace: Trace) -> Iterator[_Weighted]:
    elected = {(election.time_s, election.leader) for election in trace.elections}
    for gap in leader_gaps(trace.timeline):
        verb = "is elected" if (gap.to_s, gap.next_leader) in elected else "resumes as leader"
        end = f"until {gap.next_leader} {verb}" if gap.next_leader else "until the end of the run"
        duration_s = gap.to_s - gap.from_s
        yield duration_s, OutputLine(gap.from_s, f"No leader for {duration_text(duration_s)}, {end}.")


def _faults(trace: Trace) -> Iterator[_Weighted]:
    """Describe the faults. Identical, simultaneous faults on several servers share one sentence."""

    def period(span: Span) -> tuple[float, float, str, str]:
        return span.from_s, inf if span.to_s is None else span.to_s, span.what, span.detail

    for (from_s, to_s, _, _), group in groupby(sorted(trace.faults, key=period), period):
        spans = list(group)
        duration_s = min(to_s, trace.end_s) - from_s
        if to_s == from_s:
            end = ""
        elif to_s == inf:
            end = " until the end of the run"
        else:
            end = f" for {duration_text(duration_s)}"
        subject = _server_list([span.server for span in spans], trace, from_s)
        yield duration_s, OutputLine(from_s, f"{_fault(subject, spans[0], len(spans))}{end}.")


def _fault(subject: str, fault: Span, servers: int) -> str:
    what = fault.what
    detail = fault.detail
    verb = "is" if servers == 1 else "are"
    if what == CUT and not fault.cut_both_ways:
        return f"{subject} {detail}"
    if what == LINK:
        return f"The link from {subject} {detail}"
    if what in (DISK, CLOCK):
        return f"The {what} on {subject} {detail}"
    if what in (CUT, DOWN, PAUSED, SLOW):
        return f"{subject} {verb} {span_text(fault)}"
    return f"{subject} {verb} affected by the '{what}' fault {detail}".rstrip()


def _server_list(servers: Sequence[str], trace: Trace, time_s: float) -> str:
    """List the servers, pointing out which one is the leader at `time_s`."""
    leaders = {
        span.server
        for span in trace.roles
        if span.what == LEADER and span.from_s <= time_s <= trace.timeline.end_of(span)
    }
    if len(servers) == 1:
        return f"{servers[0]}, the leader," if leaders.issuperset(servers) else servers[0]
    names = [f"{name} (the leader)" if name in leaders else name for name in servers]
    return listed(names)


def omitted_text(omitted: int) -> str:
    return f"See below for {counted(omitted, 'more event')}."

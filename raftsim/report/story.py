"""Summarize a run in a few sentences: its faults, membership changes, periods without a leader, and violations."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from math import inf
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.report.formatting import duration_text, span_text
from raftsim.report.read_faults import CLOCK, CUT, DISK, DOWN, LINK, PAUSED, SLOW
from raftsim.report.read_roles import LEADER
from raftsim.report.report_model import Facts, OutputLine, Span, Trace, WriteStall

MAX_SENTENCES: Final = 6  # maximum number of sentences in a summary
HARMLESS_STEPS: Final = frozenset(  # steps that don't disrupt the cluster
    {"until", "put", "get", "check", "pick", "run", "save", "say", "ask", "note", "expect"}
)
MIN_STALL_S: Final = 0.01  # shortest wait to report, since anything shorter is normal write latency

_Weighted = tuple[float, OutputLine]  # a sentence and the duration that it describes; the shortest are omitted first


@dataclass(frozen=True, slots=True)
class _Gap:
    """A period with no leader able to commit. `next_leader` is "" if the gap lasted until the end of the run."""

    from_s: float
    to_s: float
    next_leader: str


def summary(trace: Trace | None, standstill: WriteStall | None, *, is_live: bool = False) -> str:
    """Summarize how long the cluster had no leader and how long writes were stalled."""
    text = "; ".join([*_leadership(trace, is_live=is_live), *_writes(standstill)])
    return f"{text[0].upper()}{text[1:]}." if text else ""


def _leadership(trace: Trace | None, *, is_live: bool) -> Iterator[str]:
    if trace is None:
        return
    gaps = [gap.to_s - gap.from_s for gap in _gaps(trace)]
    if not trace.elections:  # live servers are only polled, and may not respond
        yield "no leader was observed" if is_live else "no leader was ever elected"
    elif gaps:
        yield f"no leader for {duration_text(sum(gaps))}{' in total' if len(gaps) > 1 else ''}"
    else:
        yield "there was always a leader after the first election"


def _writes(standstill: WriteStall | None) -> Iterator[str]:
    if standstill and standstill.lasted_s >= MIN_STALL_S:
        suffix = "" if standstill.served_again else ", until the end of the run"
        yield f"writes stalled for {duration_text(standstill.lasted_s)}{suffix}"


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
    for gap in _gaps(trace):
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
        span.server for span in trace.roles if span.what == LEADER and span.from_s <= time_s <= _end(span, trace)
    }
    if len(servers) == 1:
        return f"{servers[0]}, the leader," if leaders.issuperset(servers) else servers[0]
    names = [f"{name} (the leader)" if name in leaders else name for name in servers]
    return listed(names)


def _gaps(trace: Trace) -> Iterator[_Gap]:
    """Yield the periods after the first election in which no leader could commit."""
    leaders = sorted(period for span in trace.roles if span.what == LEADER for period in _working(span, trace))
    until = leaders[0][1] if leaders else inf
    for from_s, to_s, name in leaders:
        if from_s > until:
            yield _Gap(until, from_s, name)
        until = max(until, to_s)
    if until < trace.end_s:
        yield _Gap(until, trace.end_s, "")


def _working(leader: Span, trace: Trace) -> Iterator[tuple[float, float, str]]:
    """Yield the periods in which a leader was running and could reach a majority."""
    from_s = leader.from_s
    end_s = _end(leader, trace)
    for fault in sorted(trace.faults, key=lambda span: span.from_s):
        if (
            fault.server == leader.server
            and _blocks_commits(fault, trace)
            and fault.from_s < end_s
            and _end(fault, trace) > from_s
        ):
            if fault.from_s > from_s:
                yield from_s, fault.from_s, leader.server
            from_s = _end(fault, trace)
    if from_s < end_s:
        yield from_s, end_s, leader.server


def _blocks_commits(fault: Span, trace: Trace) -> bool:
    """Return whether this fault prevents a leader from committing."""
    if fault.what != CUT:
        return fault.what in (DOWN, PAUSED)
    lost_peers = sum(name in fault.cut_from for name in trace.servers)
    return 2 * lost_peers >= len(trace.servers)


def _end(span: Span, trace: Trace) -> float:
    return trace.end_s if span.to_s is None else span.to_s


def omitted_text(omitted: int) -> str:
    return f"See below for {counted(omitted, 'more event')}."

"""Summarize a run in a few sentences: its faults, membership changes, periods without a leader, and violations."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from math import inf
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.report.formatting import duration_text, span_text
from raftsim.report.report_model import Facts, OutputLine, Run, Trace
from raftsim.trace.timeline.figures import Figures
from raftsim.trace.timeline.figures_text import outage_text
from raftsim.trace.timeline.model import Span
from raftsim.trace.timeline.read_faults import CLOCK, CUT, DISK, DOWN, LINK, PAUSED, SLOW
from raftsim.trace.timeline.read_roles import LEADER

MAX_SENTENCES: Final = 6  # maximum number of sentences in a summary
HARMLESS_STEPS: Final = frozenset(  # steps that don't disrupt the cluster
    {"until", "put", "get", "check", "pick", "run", "save", "say", "ask", "note", "expect"}
)

_Weighted = tuple[float, OutputLine]  # a sentence and the duration that it describes; the shortest are omitted first


def story(trace: Trace) -> tuple[list[OutputLine], int]:
    """Return sentences about the longest-lasting events, in time order, and the number of omitted sentences."""
    return _longest(
        [*_first_leader(trace), *_faults(trace), *_outages(trace.figures), *_violations(trace), *_changes(trace)]
    )


def live_summary(facts: Facts, figures: Figures) -> tuple[list[OutputLine], int]:
    """Summarize a live run, whose events aren't recorded, from its outages, disruptive steps, and leader changes."""
    lines = [line for step in facts.steps for line in step.told if not line.wrong and _matters(line)]
    return _longest([*((0.0, line) for line in lines), *_outages(figures)])


def failed_check(run: Run) -> OutputLine | None:
    """Return the line that reports a failed condition or step. An invariant violation has its own evidence."""
    invariants = () if run.trace is None else run.trace.invariants
    if run.facts.verdict != "violated" or any(invariant.violation for invariant in invariants):
        return None
    return next((line for step in run.facts.steps for line in step.told if line.wrong), None)


def _longest(sentences: Sequence[_Weighted]) -> tuple[list[OutputLine], int]:
    """Return the weightiest sentences in time order, with a fault before its outage, and the number of others."""
    chosen = sorted(range(len(sentences)), key=lambda position: -sentences[position][0])[:MAX_SENTENCES]
    lines = [sentences[position][1] for position in sorted(chosen)]
    return sorted(lines, key=lambda line: line.time_s), len(sentences) - len(chosen)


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
        request = f" The request was {result.api_call}." if result.api_call else ""
        yield trace.end_s if is_recent else 0.0, OutputLine(result.time_s, f"{result.text}.{request}")


def _violations(trace: Trace) -> Iterator[_Weighted]:
    for invariant in trace.invariants:
        if invariant.violation is not None:
            yield (
                inf,
                OutputLine(invariant.violation.time_s, f"The '{invariant.name}' invariant is violated.", wrong=True),
            )


def _outages(figures: Figures) -> Iterator[_Weighted]:
    for outage in figures.outages or ():
        yield outage.length_s, OutputLine(outage.start_s, f"No leader for {outage_text(outage, duration_text)}.")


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
        if span.what == LEADER and span.from_s <= time_s <= (inf if span.to_s is None else span.to_s)
    }
    if len(servers) == 1:
        return f"{servers[0]}, the leader," if leaders.issuperset(servers) else servers[0]
    names = [f"{name} (the leader)" if name in leaders else name for name in servers]
    return listed(names)


def omitted_text(omitted: int) -> str:
    return f"See below for {counted(omitted, 'more event')}."

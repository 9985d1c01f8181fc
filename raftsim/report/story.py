"""Tells a run in a few sentences: the faults, the times without a leader, and the broken invariants."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from math import floor, inf, log10
from typing import Final

from raftsim.report.html import Html, count, join, lasted, lasting, tag
from raftsim.report.read_trace import CLOCK, CUT, DISK, DOWN, FROZEN, LEADER, LINK
from raftsim.report.report_model import Facts, Invariant, Span, Standstill, Told, Trace

MAX_TOLD: Final = 6  # sentences
HARMLESS: Final = frozenset(  # steps that break nothing
    {"until", "put", "get", "check", "pick", "run", "save", "say", "ask", "note", "expect"}
)
NOTICED_S: Final = 0.01  # a shorter wait for a write is its usual time


@dataclass(frozen=True, slots=True)
class _Gap:
    """A time without a leader that can commit. `heir`: the next leader, or "" if it lasted until the end."""

    from_s: float
    to_s: float
    heir: str


def summary(trace: Trace | None, standstill: Standstill | None) -> str:
    """The time without a leader, and the time without a successful write."""
    text = "; ".join([*_leadership(trace), *_writes(standstill)])
    return f"{text[0].upper()}{text[1:]}." if text else ""


def _leadership(trace: Trace | None) -> Iterator[str]:
    if trace is None:
        return
    gaps = [gap.to_s - gap.from_s for gap in _gaps(trace)]
    if not trace.elections:
        yield "no leader was ever elected"
    elif gaps:
        yield f"no leader for {lasted(sum(gaps))}{' in all' if len(gaps) > 1 else ''}"
    else:
        yield "after the first election there was always a leader"


def _writes(standstill: Standstill | None) -> Iterator[str]:
    if standstill and standstill.lasted_s >= NOTICED_S:
        rest = "" if standstill.served_again else ", until the end"
        yield f"writes stood still for {lasted(standstill.lasted_s)}{rest}"


def story(trace: Trace) -> tuple[list[Told], int]:
    """The sentences about what lasted longest, in order of time, and the number of sentences that are left out."""
    sentences = [*_first_leader(trace), *_faults(trace), *_leaderless(trace), *_violations(trace)]
    chosen = sorted(sentences, key=lambda one: -one[0])[:MAX_TOLD]
    return sorted((sentence for _, sentence in chosen), key=lambda one: one.time_s), len(sentences) - len(chosen)


def steps_told(facts: Facts) -> tuple[list[Told], int]:
    """The same for real processes, whose events are not recorded: steps that changed the cluster, and its leaders."""
    lines = [line for step in facts.steps for line in step.told if not line.wrong and _matters(line.text)]
    return lines[:MAX_TOLD], len(lines[MAX_TOLD:])


def _matters(line: str) -> bool:
    """Whether a line of output tells of a new leader, as `n2 LEADER term 1`, or of a step that can do harm."""
    first, second = (*line.split(" ", 2), "")[:2]
    return second == LEADER.upper() or not (first.rstrip(":") in HARMLESS or second.isupper())


_Weighed = tuple[float, Told]  # the duration of what the sentence tells: short things are left out first


def _first_leader(trace: Trace) -> Iterator[_Weighed]:
    for first in trace.elections[:1]:
        yield inf, Told(first.time_s, f"{first.leader} is elected, the first leader.")


def _violations(trace: Trace) -> Iterator[_Weighed]:
    for invariant in trace.invariants:
        if invariant.violation is not None:
            yield inf, Told(invariant.violation.time_s, f"{invariant.name} is violated.", wrong=True)


def _leaderless(trace: Trace) -> Iterator[_Weighed]:
    elected = {(election.time_s, election.leader) for election in trace.elections}
    for gap in _gaps(trace):
        how = "is elected" if (gap.to_s, gap.heir) in elected else "can lead again"
        end = f"until {gap.heir} {how}" if gap.heir else "until the end"
        duration_s = gap.to_s - gap.from_s
        yield duration_s, Told(gap.from_s, f"No leader for {lasted(duration_s)}, {end}.")


def _faults(trace: Trace) -> Iterator[_Weighed]:
    """Equal faults of several servers at the same time share a sentence."""

    def period(span: Span) -> tuple[float, float, str, str]:
        return span.from_s, inf if span.to_s is None else span.to_s, span.what, span.detail

    for (from_s, to_s, what, detail), spans in groupby(sorted(trace.faults, key=period), period):
        servers = [span.server for span in spans]
        duration_s = min(to_s, trace.end_s) - from_s
        end = "" if to_s == from_s else " until the end" if to_s == inf else f" for {lasted(duration_s)}"
        yield duration_s, Told(from_s, f"{_fault(_named(servers, trace, from_s), what, detail, len(servers))}{end}.")


def _fault(who: str, what: str, detail: str, servers: int) -> str:
    verb = "is" if servers == 1 else "are"
    if what == CUT and not detail.startswith("from"):
        return f"{who} {detail}"
    if what == LINK:
        return f"The link from {who} {detail}"
    if what in (DISK, CLOCK):
        return f"The {what} of {who} {detail}"
    return f"{who} {verb} {what} {detail}".rstrip()


def _named(servers: Sequence[str], trace: Trace, time_s: float) -> str:
    """The names of servers, and which of them leads at this time."""
    leaders = {
        span.server for span in trace.roles if span.what == LEADER and span.from_s <= time_s <= _end(span, trace)
    }
    if len(servers) == 1:
        return f"{servers[0]}, the leader," if leaders.issuperset(servers) else servers[0]
    names = [f"{name} (the leader)" if name in leaders else name for name in servers]
    return f"{', '.join(names[:-1])} and {names[-1]}"


def _gaps(trace: Trace) -> Iterator[_Gap]:
    """The times without a leader that can commit, after the first election."""
    leaders = sorted(period for span in trace.roles if span.what == LEADER for period in _working(span, trace))
    until = leaders[0][1] if leaders else inf
    for from_s, to_s, name in leaders:
        if from_s > until:
            yield _Gap(until, from_s, name)
        until = max(until, to_s)
    if until < trace.end_s:
        yield _Gap(until, trace.end_s, "")


def _working(leader: Span, trace: Trace) -> Iterator[tuple[float, float, str]]:
    """The parts of a leader's time in which it runs and reaches a majority."""
    from_s, end_s = leader.from_s, _end(leader, trace)
    for fault in sorted(trace.faults, key=lambda span: span.from_s):
        if (
            fault.server == leader.server
            and _stops(fault, trace)
            and fault.from_s < end_s
            and _end(fault, trace) > from_s
        ):
            if fault.from_s > from_s:
                yield from_s, fault.from_s, leader.server
            from_s = _end(fault, trace)
    if from_s < end_s:
        yield from_s, end_s, leader.server


def _stops(fault: Span, trace: Trace) -> bool:
    """Whether a leader with this fault commits nothing."""
    if fault.what != CUT:
        return fault.what in (DOWN, FROZEN)
    words = fault.detail.replace(",", " ").replace(";", " ").split()
    return 2 * sum(name in words for name in trace.servers) >= len(trace.servers)


def _end(span: Span, trace: Trace) -> float:
    return trace.end_s if span.to_s is None else span.to_s


def more(left_out: int) -> str:
    return f"{count(left_out, 'event')} more, told below."


# Draws the whole run: a lane for each server, with its roles and faults.

WIDTH, LEFT, RIGHT, TOP, LANE = 1080, 56, 14, 30, 46
MAX_SPANS: Final = 2000  # roles, and as many faults
LETTER: Final = 6.6  # estimated width in pixels
ROLES: Final = {"pre-candidate": "candidate", "candidate": "candidate", "leader": "leader"}


class _Scale:
    def __init__(self, end_s: float) -> None:
        self.end_s = max(end_s, 1e-3)

    def __call__(self, time_s: float | None) -> float:
        share = 1.0 if time_s is None else min(1.0, time_s / self.end_s)
        return LEFT + (WIDTH - LEFT - RIGHT) * share

    def ticks(self) -> Iterator[float]:
        """About ten round times."""
        rough = self.end_s / 10
        power = 10.0 ** floor(log10(rough))
        step = next(factor * power for factor in (1, 2, 5, 10) if factor * power >= rough)
        for number in range(int(self.end_s / step) + 1):
            yield number * step


def strip(facts: Facts, trace: Trace) -> Html:
    """Tables next to the picture contain the same data."""
    scale = _Scale(trace.end_s)
    bottom = TOP + LANE * len(trace.servers)
    lanes = {name: TOP + LANE * number for number, name in enumerate(trace.servers)}
    broken = [invariant for invariant in trace.invariants if invariant.violation]
    label = f"The run from 0 to {lasted(trace.end_s)}: roles and faults of {', '.join(trace.servers)}"
    return tag(
        "svg",
        *_axis(scale, bottom),
        *_steps(facts, scale, bottom),
        *(_server(name, top) for name, top in lanes.items()),
        *(_role(span, scale, lanes[span.server]) for span in _longest(trace.roles, trace.end_s)),
        *(_fault_box(span, scale, lanes[span.server]) for span in _longest(trace.faults, trace.end_s)),
        *(_broken(invariant, scale, bottom) for invariant in broken),
        viewBox=f"0 0 {WIDTH} {bottom + 24 + 16 * len(broken)}",
        class_="strip",
        role="img",
        aria_label=label,
    )


def _longest(spans: Sequence[Span], end_s: float) -> Sequence[Span]:
    """In order of time. If there are too many, only the longest."""
    if len(spans) <= MAX_SPANS:
        return spans
    chosen = sorted(spans, key=lambda span: (end_s if span.to_s is None else span.to_s) - span.from_s)[-MAX_SPANS:]
    return sorted(chosen, key=lambda span: span.from_s)


def _axis(scale: _Scale, bottom: float) -> Iterator[Html]:
    for time_s in scale.ticks():
        x = scale(time_s)
        yield tag("line", x1=x, x2=x, y1=TOP, y2=bottom, class_="grid")
        yield tag("text", f"{time_s:g} s", x=x, y=bottom + 16, class_="tick")


def _steps(facts: Facts, scale: _Scale, bottom: float) -> Iterator[Html]:
    """The numbers of the steps, as in the schedule. Numbers that would overlap become a range, such as 3-7."""
    groups: list[tuple[float, int, int]] = []
    for number, step in enumerate(facts.steps, 1):
        if step.time_s is None:
            continue
        x = scale(step.time_s)
        if groups and x - groups[-1][0] < 34:
            groups[-1] = groups[-1][0], groups[-1][1], number
        else:
            groups.append((x, number, number))
    for x, first, last in groups:
        yield tag("line", x1=x, x2=x, y1=TOP - 8, y2=bottom, class_="step")
        yield tag("text", str(first) if first == last else f"{first}\N{EN DASH}{last}", x=x, y=TOP - 13, class_="tick")


def _server(name: str, top: float) -> Html:
    return join(
        tag("text", name, x=LEFT - 10, y=top + 17, class_="server"),
        tag("line", x1=LEFT, x2=WIDTH - RIGHT, y1=top + 12, y2=top + 12, class_="idle"),
    )


def _role(span: Span, scale: _Scale, top: float) -> Html | None:
    if span.what not in ROLES:
        return None
    left, right = scale(span.from_s), scale(span.to_s)
    width = max(3.0, right - left)
    role = ROLES[span.what]
    what = "leader" if role == "leader" else "asks for votes"
    words = (f"{what}, {span.detail}", what, span.detail, span.detail.removeprefix("term "))
    return join(
        tag("rect", tag("title", lasting(span)), **_box(left, top + 3, width, 18, role)),
        _fitting(words, left, width, top + 16, f"on-{role}"),
    )


def _fault_box(span: Span, scale: _Scale, top: float) -> Html:
    left, right = scale(span.from_s), scale(span.to_s)
    title = tag("title", lasting(span))
    if span.from_s == span.to_s:
        return tag("path", title, d=f"M{left:.1f} {top + 24}l4 9h-8z", class_="fault moment")
    width = max(3.0, right - left)
    words = (f"{span.what} {span.detail}", span.what)
    return join(
        tag("rect", title, **_box(left, top + 24, width, 15, "fault")),
        _fitting(words, left, width, top + 35, "on-fault"),
    )


def _broken(invariant: Invariant, scale: _Scale, bottom: float) -> Html | None:
    if invariant.violation is None:
        return None
    x = scale(invariant.violation.time_s)
    return join(
        tag("line", x1=x, x2=x, y1=TOP - 4, y2=bottom + 24, class_="broken"),
        tag("text", f"\N{MULTIPLICATION X} {invariant.name} violated", x=x - 6, y=bottom + 33, class_="on-broken"),
    )


def _box(x: float, y: float, width: float, height: float, role: str) -> dict[str, str | float | None]:
    return {"x": x, "y": y, "width": width, "height": height, "rx": 2, "class_": role}


def _fitting(words: tuple[str, ...], left: float, width: float, y: float, kind: str) -> Html | None:
    """The longest of `words` that fits."""
    longest = next((word for word in words if len(word) * LETTER + 8 <= width), None)
    return None if longest is None else tag("text", longest, x=left + 5, y=y, class_=kind)

"""Draw a timeline of a run, with one lane per server showing its roles and faults, and membership changes."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import ceil, floor, log10
from typing import Final

from raftsim.report.formatting import clock, duration_text, span_label, span_text, span_title
from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import ChangeResult, Facts, Invariant, Trace
from raftsim.trace.timeline.model import Span

WIDTHS: Final = {"wide": 1080, "narrow": 366}  # the style sheet shows one drawing, depending on the window
LEFT: Final = 56
RIGHT: Final = 22
TICK_SPACING: Final = 50  # minimum distance between time labels, in pixels
TOP: Final = 30
LANE: Final = 46
CHANGE_ROW: Final = 18
CHANGE_ROWS: Final = 12  # how many of the last membership changes to draw
MAX_SPANS: Final = 2000  # maximum number of spans in a wide drawing, counted separately for roles and faults
CHAR_WIDTH: Final = 6.6  # estimated character width, in pixels
BOLD_CHAR_WIDTH: Final = 7.6
ROLES: Final = {"pre-candidate": "candidate", "candidate": "candidate", "leader": "leader"}


def timeline(facts: Facts, trace: Trace, from_s: float, to_s: float) -> Html:
    """Draw part of the run. The report's tables present the same data as text."""
    scales = {size: _Scale(from_s, max(to_s, from_s + 1e-3), width) for size, width in WIDTHS.items()}
    return join(*(_drawing(facts, trace, scale, size) for size, scale in scales.items()))


def _drawing(facts: Facts, trace: Trace, scale: _Scale, size: str) -> Html:
    outages = _visible(_outage_spans(trace), scale)
    lanes_bottom = TOP + LANE * len(trace.servers) + (CHANGE_ROW if outages else 0)
    changes = [change for change in trace.change_results if scale.shows(change.time_s)][-CHANGE_ROWS:]
    bottom = lanes_bottom + CHANGE_ROW * len(changes)
    lanes = {name: TOP + LANE * number for number, name in enumerate(trace.servers)}
    violated = [each for each in trace.invariants if each.violation and scale.shows(each.violation.time_s)]
    period = f"from {clock(scale.from_s)} to {clock(scale.to_s)}"
    return tag(
        "svg",
        *_axis(scale, bottom),
        *_steps(facts, scale, bottom),
        *_outage_bands(outages, scale, lanes_bottom),
        *(_server(name, scale, top) for name, top in lanes.items()),
        *(_role(span, scale, lanes[span.server]) for span in _visible(trace.roles, scale)),
        *(_fault_box(span, scale, lanes[span.server]) for span in _visible(trace.faults, scale)),
        *(_change_marker(change, scale, lanes_bottom + CHANGE_ROW * row) for row, change in enumerate(changes)),
        *(_violation_marker(invariant, scale, bottom) for invariant in violated),
        viewBox=f"0 0 {scale.width} {bottom + 24 + 16 * len(violated)}",
        class_=size,
        role="img",
        aria_label=f"Timeline {period}, showing the roles and faults of {', '.join(trace.servers)}",
    )


@dataclass(frozen=True, slots=True)
class _Scale:
    from_s: float
    to_s: float
    width: int

    def __call__(self, time_s: float | None) -> float:
        fraction = 1.0 if time_s is None else (time_s - self.from_s) / (self.to_s - self.from_s)
        return LEFT + (self.width - LEFT - RIGHT) * min(1.0, max(0.0, fraction))

    def shows(self, time_s: float) -> bool:
        return self.from_s <= time_s <= self.to_s

    def ticks(self) -> Iterator[float]:
        """Yield up to about ten tick positions, at round numbers."""
        rough = (self.to_s - self.from_s) / min(12, (self.width - LEFT - RIGHT) / TICK_SPACING)
        power = 10.0 ** floor(log10(rough))
        step = next(factor * power for factor in (1, 2, 5, 10) if factor * power >= rough)
        for number in range(ceil(self.from_s / step), int(self.to_s / step) + 1):
            yield number * step


def _visible(spans: Sequence[Span], scale: _Scale) -> Sequence[Span]:
    """Return the spans in the drawn period in time order, keeping only the longest if there are too many."""
    shown = [span for span in spans if span.from_s <= scale.to_s and (span.to_s is None or span.to_s >= scale.from_s)]
    limit = MAX_SPANS * scale.width // WIDTHS["wide"]
    if len(shown) <= limit:
        return shown
    chosen = sorted(shown, key=lambda span: scale(span.to_s) - scale(span.from_s))[-limit:]
    return sorted(chosen, key=lambda span: span.from_s)


def _outage_spans(trace: Trace) -> list[Span]:
    return [
        Span("", "no leader", duration_text(outage.length_s), outage.start_s, outage.end_s)
        for outage in trace.figures.outages or ()
    ]


def _outage_bands(outages: Sequence[Span], scale: _Scale, bottom: float) -> Iterator[Html]:
    """Shade each outage across all lanes, and label those whose text doesn't run into the previous label."""
    free_x = 0.0
    for outage in outages:
        left, right = scale(outage.from_s), scale(outage.to_s)
        text = f"{outage.what} for {outage.detail}"
        yield tag("rect", tag("title", text), **_box(left, TOP, max(1.0, right - left), bottom - TOP, "outage"))
        half_width = len(text) * BOLD_CHAR_WIDTH / 2
        x = min(max((left + right) / 2, half_width), scale.width - half_width)
        if x - half_width >= free_x:
            free_x = x + half_width
            yield tag("text", text, x=x, y=bottom - 6, class_="on-outage")


def _axis(scale: _Scale, bottom: float) -> Iterator[Html]:
    for time_s in scale.ticks():
        x = scale(time_s)
        yield tag("line", x1=x, x2=x, y1=TOP, y2=bottom, class_="grid")
        yield tag("text", f"{time_s:g} s", x=x, y=bottom + 16, class_="tick")


def _steps(facts: Facts, scale: _Scale, bottom: float) -> Iterator[Html]:
    """Draw the step numbers, matching the list of steps. Overlapping numbers are merged into a range, such as 3-7.

    Steps that started before the drawn period appear at its left edge.
    """
    groups: list[tuple[float, int, int]] = []
    for number, step in enumerate(facts.steps, 1):
        if step.time_s is None or step.time_s > scale.to_s:
            continue
        x = scale(step.time_s)
        if groups and x - groups[-1][0] < 34:
            groups[-1] = groups[-1][0], groups[-1][1], number
        else:
            groups.append((x, number, number))
    for x, first, last in groups:
        yield tag("line", x1=x, x2=x, y1=TOP - 8, y2=bottom, class_="step")
        yield tag("text", str(first) if first == last else f"{first}\N{EN DASH}{last}", x=x, y=TOP - 13, class_="tick")


def _server(name: str, scale: _Scale, top: float) -> Html:
    return join(
        tag("text", name, x=LEFT - 10, y=top + 17, class_="server"),
        tag("line", x1=LEFT, x2=scale.width - RIGHT, y1=top + 12, y2=top + 12, class_="idle"),
    )


def _role(span: Span, scale: _Scale, top: float) -> Html | None:
    if span.what not in ROLES:
        return None
    left = scale(span.from_s)
    right = scale(span.to_s)
    width = max(3.0, right - left)
    role = ROLES[span.what]

    term = "" if span.term is None else str(span.term)
    labels = (f"{role}, {span.detail}", role, span.detail, term)
    return join(
        tag("rect", tag("title", span_title(span)), **_box(left, top + 3, width, 18, role)),
        _fitting_label(labels, left, width, top + 16, f"on-{role}"),
    )


def _fault_box(span: Span, scale: _Scale, top: float) -> Html:
    left = scale(span.from_s)
    right = scale(span.to_s)
    title = tag("title", span_title(span))
    if span.from_s == span.to_s:
        return tag("path", title, d=f"M{left:.1f} {top + 24}l4 9h-8z", class_="fault moment")
    width = max(3.0, right - left)
    labels = (span_text(span), span_label(span))
    return join(
        tag("rect", title, **_box(left, top + 24, width, 15, "fault")),
        _fitting_label(labels, left, width, top + 35, "on-fault"),
    )


def _change_marker(change: ChangeResult, scale: _Scale, top: float) -> Html:
    x = scale(change.time_s)
    is_left = x < scale.width / 2
    return join(
        tag("path", tag("title", change.text), d=f"M{x:.1f} {top + 2}l6 6l-6 6l-6 -6z", class_="change"),
        tag("text", change.label, x=x + (10 if is_left else -10), y=top + 12, text_anchor=None if is_left else "end"),
    )


def _violation_marker(invariant: Invariant, scale: _Scale, bottom: float) -> Html | None:
    if invariant.violation is None:
        return None
    x = scale(invariant.violation.time_s)
    text = f"\N{MULTIPLICATION X} {invariant.name} violated"
    return join(
        tag("line", x1=x, x2=x, y1=TOP - 4, y2=bottom + 24, class_="broken"),
        tag("text", text, x=max(x - 6, len(text) * BOLD_CHAR_WIDTH), y=bottom + 33, class_="on-broken"),
    )


def _box(x: float, y: float, width: float, height: float, role: str) -> dict[str, str | float | None]:
    return {"x": x, "y": y, "width": width, "height": height, "rx": 2, "class_": role}


def _fitting_label(labels: tuple[str, ...], left: float, width: float, y: float, kind: str) -> Html | None:
    """Draw the longest of `labels` that fits in `width`."""
    longest = next((label for label in labels if len(label) * CHAR_WIDTH + 8 <= width), None)
    return None if longest is None else tag("text", longest, x=left + 5, y=y, class_=kind)

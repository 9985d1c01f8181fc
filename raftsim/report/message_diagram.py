"""Render the report's Messages section, which shows each scene as a diagram and as a list.

A diagram has one lane per server. Time runs from left to right, and long gaps are collapsed.
"""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from math import log10
from typing import Final

from raftsim.base.phrases import counted
from raftsim.report.formatting import clock, duration_text, span_label, span_text, span_title
from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import Mark, Message, OutputLine, Scene, Trace
from raftsim.report.widgets import legend, scroll, timed_line
from raftsim.trace.sentences import loss_text
from raftsim.trace.timeline.model import Span

LEFT: Final = 56
RIGHT: Final = 72
TOP: Final = 34
LANE: Final = 58
FOLD_S: Final = 0.02  # threshold above which a gap between events is collapsed
FOLD: Final = 64  # width of a collapsed gap, in pixels
CHAR_WIDTH: Final = 5.8  # estimated character width, in pixels
LOST_AT: Final = 0.7  # fraction of its path that a message travels if it's lost, or arrives after the scene
UNDELIVERED_AT: Final = 0.4  # the same for a message with no recorded delivery or loss
MIN_WIDTH: Final = 8  # minimum horizontal extent of a message's path, in pixels
ROLES: Final = {"leader": "leader", "candidate": "candidate", "pre-candidate": "candidate"}

KINDS: Final = (
    ("vote", "vote requests and replies"),
    ("append", "entries and acknowledgments"),
    ("snapshot", "snapshots"),
    ("transfer", "leadership transfer"),
)


def messages(trace: Trace, *, drawn: bool) -> tuple[Html, ...]:
    if not drawn:
        return (
            tag("p", "There are too many runs to draw them all. Run this scenario separately to see its messages."),
        )
    omitted = (
        f" The report skips {counted(trace.scenes_left_out, 'scene')} in the middle of the run."
        if trace.scenes_left_out
        else ""
    )
    explanation = (
        f"These diagrams show only periods of activity and omit heartbeats.{omitted} A cross marks a lost message, "
        "and a small ring marks a message with no recorded delivery."
    )
    scenes = (_scene(scene, trace, number) for number, scene in enumerate(trace.scenes, 1))
    return tag("p", explanation), legend(KINDS), *scenes


def _scene(scene: Scene, trace: Trace, number: int) -> Html:
    label = f"Messages in scene {number}"
    caption = tag(
        "figcaption", tag("b", f"{clock(scene.from_s)} to {clock(scene.to_s)}"), f" {_scene_summary(scene, trace)}"
    )
    message_lines = [
        OutputLine(message.sent_s, f"{message.src} sends {message.dst} {message.text}{_fate(message, scene)}")
        for message in scene.messages
    ]
    mark_lines = [OutputLine(mark.time_s, f"{mark.server} {mark.text}") for mark in scene.marks]
    listing = tag(
        "ol", *map(timed_line, sorted([*message_lines, *mark_lines], key=lambda line: line.time_s)), class_="told"
    )
    details = tag("details", tag("summary", f"{counted(len(message_lines), 'message')} as text"), listing)
    return tag("figure", caption, scroll(lanes(scene, trace, label), label), details)


def _scene_summary(scene: Scene, trace: Trace) -> str:
    """Summarize a scene's new faults, new leaders, and step-downs, along with the servers involved."""
    faults = [(span.from_s, span.server, span_text(span)) for span in trace.faults]
    role_changes = [
        (mark.time_s, mark.server, mark.text) for mark in scene.marks if mark.what in ("leader", "follower")
    ]
    servers: dict[str, list[str]] = {}
    for time_s, server, description in sorted([*faults, *role_changes]):
        if scene.from_s <= time_s <= scene.to_s:
            servers.setdefault(description, []).append(server)
    return "; ".join(f"{', '.join(dict.fromkeys(names))}: {description}" for description, names in servers.items())


def lanes(scene: Scene, trace: Trace, label: str) -> Html:
    axis = _Axis(scene)
    tops = {name: float(TOP + LANE * number) for number, name in enumerate(trace.servers)}
    height = TOP + LANE * (len(trace.servers) - 1) + 34
    return tag(
        "svg",
        *_folds(axis, height),
        *(_lane(name, top, axis) for name, top in tops.items()),
        *(_span(span, scene, axis, tops[span.server]) for span in trace.roles if span.what in ROLES),
        *(_span(span, scene, axis, tops[span.server]) for span in trace.faults if span.server in tops),
        *_messages(scene, axis, tops),
        *_marks(scene.marks, axis, tops),
        *(_violation_marker(rule.violation.time_s, scene, axis, height) for rule in trace.invariants if rule.violation),
        width=axis.width,
        height=height,
        viewBox=f"0 0 {axis.width:.0f} {height:.0f}",
        class_="lanes",
        role="img",
        aria_label=label,
    )


class _Axis:
    """Maps times to x coordinates. Longer gaps take more space, but the scale is logarithmic."""

    def __init__(self, scene: Scene) -> None:
        times = {scene.from_s, scene.to_s, *(mark.time_s for mark in scene.marks)}
        for message in scene.messages:
            times.add(message.sent_s)
            if message.arrived_s is not None and message.arrived_s <= scene.to_s:
                times.add(message.arrived_s)
        self._times = sorted(times)
        self._places = [float(LEFT + 12)]
        self.folds: list[tuple[float, float]] = []  # center and duration of each collapsed gap
        for before, after in zip(self._times, self._times[1:], strict=False):
            gap = after - before
            if gap > FOLD_S:
                self.folds.append((self._places[-1] + FOLD / 2, gap))
            self._places.append(self._places[-1] + (FOLD if gap > FOLD_S else 6 + 15 * log10(1 + gap * 1e4)))
        self.width = self._places[-1] + RIGHT

    def __call__(self, time_s: float) -> float:
        """Interpolate between the two nearest events. Times outside the scene are clamped to its ends."""
        after = bisect_right(self._times, time_s)
        if after == 0:
            return self._places[0]
        if after == len(self._times):
            return self._places[-1]
        left, right = self._times[after - 1], self._times[after]
        fraction = (time_s - left) / (right - left)
        return self._places[after - 1] + fraction * (self._places[after] - self._places[after - 1])


def _lane(name: str, top: float, axis: _Axis) -> Html:
    return join(
        tag("line", x1=LEFT, x2=axis.width - 8, y1=top, y2=top, class_="idle"),
        tag("text", name, x=LEFT - 10, y=top + 4, class_="server"),
    )


def _folds(axis: _Axis, height: float) -> Iterator[Html]:
    for x, gap in axis.folds:
        yield tag("rect", x=x - FOLD / 2 + 6, y=16, width=FOLD - 12, height=height - 24, class_="fold")
        yield tag("text", duration_text(gap), x=x, y=11, class_="tick")


def _violation_marker(time_s: float, scene: Scene, axis: _Axis, height: float) -> Html | None:
    if not scene.from_s <= time_s <= scene.to_s:
        return None
    x = axis(time_s)
    return join(
        tag("line", x1=x, x2=x, y1=16, y2=height - 8, class_="broken"),
        tag("text", "\N{MULTIPLICATION X} violated", x=x + 6, y=height - 10, class_="on-broken start"),
    )


def _span(span: Span, scene: Scene, axis: _Axis, top: float) -> Html | None:
    """Draw the part of a role or a fault that falls within the scene."""
    to_s = scene.to_s if span.to_s is None else span.to_s
    if to_s < scene.from_s or span.from_s > scene.to_s:
        return None
    left, right = axis(span.from_s), axis(to_s)
    kind = ROLES.get(span.what)
    title = tag("title", span_title(span))
    if kind is not None:
        return tag("rect", title, x=left, y=top - 4, width=max(3.0, right - left), height=8, rx=2, class_=kind)
    if left == right:
        return tag("path", title, d=f"M{left:.1f} {top + 5:.1f}l4 9h-8z", class_="fault moment")
    return join(
        tag("rect", title, x=left, y=top + 6, width=max(3.0, right - left), height=5, class_="fault"),
        tag("text", span_label(span), x=right, y=top + 21, class_="note") if right - left > 40 else None,
    )


def _messages(scene: Scene, axis: _Axis, tops: Mapping[str, float]) -> Iterator[Html]:
    label_ends: dict[tuple[str, bool], float] = {}  # (server, is below its lane) -> where the last label ends
    for message in scene.messages:
        if message.src not in tops or message.dst not in tops:
            continue
        x1 = axis(message.sent_s)
        y1 = tops[message.src]
        y2 = tops[message.dst]
        if message.arrived_s is None:
            fraction, x2 = UNDELIVERED_AT, x1 + MIN_WIDTH
        else:
            fraction = LOST_AT if message.lost or message.arrived_s > scene.to_s else 1.0
            x2 = x1 + max(axis(message.arrived_s) - x1, MIN_WIDTH) * fraction
        y2 = y1 + (y2 - y1) * fraction
        kind = f"{message.kind} answer" if message.answer else message.kind
        title = tag("title", f"{message.src} to {message.dst}: {message.text}{_fate(message, scene)}")
        yield tag("path", title, d=f"M{x1:.1f} {y1:.1f}L{x2:.1f} {y2:.1f}", class_=f"message {kind}")
        if message.lost:
            yield tag("path", d=f"M{x2 - 4:.1f} {y2 - 4:.1f}l8 8m0-8l-8 8", class_="lost")
        elif message.arrived_s is None:
            yield tag("circle", cx=x2, cy=y2, r=3, class_="lost")
        elif message.arrived_s <= scene.to_s:
            yield tag("circle", cx=x2, cy=y2, r=3, class_=f"end {message.kind}")
        down = y2 > y1
        if x1 >= label_ends.get((message.src, down), 0.0):  # a broadcast gets a single label
            label_ends[message.src, down] = x1 + len(message.label) * CHAR_WIDTH
            yield tag("text", message.label, x=x1 + 9, y=y1 + (17 if down else -10), class_=f"label {message.kind}")


def _fate(message: Message, scene: Scene) -> str:
    """Return a note for a message that doesn't arrive during its scene."""
    if message.lost:
        return f" (lost: {loss_text(message.lost)})"
    if message.arrived_s is None:
        return " (no delivery was recorded)"
    return f" (arrives at {clock(message.arrived_s)})" if message.arrived_s > scene.to_s else ""


def _marks(marks: Sequence[Mark], axis: _Axis, tops: Mapping[str, float]) -> Iterator[Html]:
    """Draw role changes and commits as markers on the lanes."""
    for mark in marks:
        x, y = axis(mark.time_s), tops[mark.server]
        title = tag("title", f"{mark.server} {mark.text}")
        if mark.what == "commit":
            yield tag("path", title, d=f"M{x:.1f} {y - 6:.1f}v12", class_="commit")
        elif mark.what == "leader":
            yield tag("rect", title, x=x - 6, y=y - 6, width=12, height=12, class_="leader sign")
        elif mark.what == "follower":
            yield tag("circle", title, cx=x, cy=y, r=6, class_="follower sign")
        else:
            yield tag("path", title, d=f"M{x:.1f} {y - 8:.1f}l8 8l-8 8l-8-8z", class_="candidate sign")

"""Draw incidents as SVG timelines.

Horizontal positions are percentages of the width, so that text doesn't shrink on a phone.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from raftsim.ops.logs.events import Event, clock
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, STEP_DOWN_EVENTS
from raftsim.report.html import Html, join, tag
from raftsim.trace.sentences import phrase
from raftsim.trace.server_names import Names

_KNOWN_FOR_S: Final = 3  # A server's state is unknown after this long without a log line.
_SHOWN_SERVERS: Final = 9
_ROW_PIXELS: Final = 44
_MARGIN_PERCENT: Final = 4

_STATE_AFTER: Final = {
    **dict.fromkeys(("leader", "acquired"), "leader"),
    **dict.fromkeys(CAMPAIGN_EVENTS, "candidate"),
    **dict.fromkeys((*STEP_DOWN_EVENTS, "follower", "follows", "start"), "follower"),
    "stop": "stopped",
}
_LEGEND: Final = {
    "leader": "leader",
    "candidate": "no contact with a leader",
    "follower": "follower",
    "stopped": "stopped",
    "unknown": "unknown (gap in the log)",
}


@dataclass(frozen=True, slots=True)
class _Axis:
    """The period that a timeline covers."""

    start: float
    end: float

    @classmethod
    def covering(cls, times: Sequence[float]) -> _Axis:
        return cls(min(times), max(times))

    def x(self, time: float) -> str:
        fraction = (time - self.start) / max(self.end - self.start, 1e-3)
        return f"{_MARGIN_PERCENT + (100 - 2 * _MARGIN_PERCENT) * fraction:.2f}%"

    def labels(self, y: float, *, date: bool = False) -> Html:
        return join(
            tag("text", clock(self.start, date=date), x="0%", y=y),
            tag("text", clock(self.end, date=date), x="100%", y=y, text_anchor="end"),
        )


@dataclass(slots=True)
class _Period:
    """A period in which a server's state is known."""

    start: float
    end: float
    state: str


def overview(occurrences: Sequence[tuple[int, float]]) -> Html | None:
    """Draw a link to each incident's section. An occurrence is the section's number and a time."""
    if len(occurrences) < 2:
        return None
    axis = _Axis.covering([time for _, time in occurrences])
    links = []
    for number, time in reversed(occurrences):  # The first incident is drawn last, so that it's on top.
        circle = tag("circle", cx=axis.x(time), cy=14, r=11)
        label = tag("text", str(number), x=axis.x(time), y=18)
        links.append(tag("a", circle, label, href=f"#answer-{number}"))
    labels = axis.labels(44, date=True)
    return tag("svg", labels, *links, class_="logs overview", height=48, aria_label="Incidents over time")


def timeline(events: Sequence[Event], anchors: Mapping[Event, str], evidence: Collection[Event]) -> Html:
    """Draw a row for each server, followed by a legend. Each event in `anchors` gets a dot that links to its line."""
    servers = sorted({event.server for event in events})[:_SHOWN_SERVERS]
    axis = _Axis.covering([event.time for event in events])
    height = _ROW_PIXELS * len(servers) + 18
    shapes = [axis.labels(height - 4)]
    for row, server in enumerate(servers):
        y = _ROW_PIXELS * row + 28
        server_events = [event for event in events if event.server == server]
        shapes.append(tag("text", server, x="0%", y=y - 14))
        shapes += _state_bars(server_events, axis, y)
        shapes += _dots(server_events, anchors, evidence, axis, y)
    chart = tag("svg", *shapes, class_="logs", height=height, aria_label="Server states over time")
    keys = (tag("li", label, class_=f"key {state}") for state, label in _LEGEND.items())
    return join(chart, tag("ul", *keys, class_="legend"))


def describe(event: Event) -> str:
    """Describe an event the way a simulated run would, or fall back to the log message's fixed text."""
    if event.kind in ("stop", "start"):
        fault = "restart" if event.kind == "start" else "stop"
        return phrase("fault", fault, ["", event.server], Names({}))
    if event.kind in ("leader", "candidate", "follows"):
        description = phrase("role", _STATE_AFTER[event.kind], {"term": "", **event.fields}, Names({}))
        return f"{event.server} {description.removesuffix(' in term ')}"
    return f"{event.server}: {event.words}"


def _state_bars(events: Sequence[Event], axis: _Axis, y: float) -> Iterator[Html]:
    yield tag("line", x1=f"{_MARGIN_PERCENT}%", x2=f"{100 - _MARGIN_PERCENT}%", y1=y, y2=y, class_="unknown")
    for period in _known_periods(events):
        yield tag("line", x1=axis.x(period.start), x2=axis.x(period.end), y1=y, y2=y, class_=period.state)


def _dots(
    events: Sequence[Event], anchors: Mapping[Event, str], evidence: Collection[Event], axis: _Axis, y: float
) -> Iterator[Html]:
    linked_events = [event for event in events if event in anchors]
    for event in sorted(linked_events, key=lambda event: event in evidence):  # Evidence is drawn on top.
        is_evidence = event in evidence
        dot = tag("circle", tag("title", describe(event)), cx=axis.x(event.time), cy=y, r=7 if is_evidence else 4)
        yield tag("a", dot, href=f"#{anchors[event]}", class_="proof" if is_evidence else None)


def _known_periods(events: Sequence[Event]) -> list[_Period]:
    """Find one server's states. The state is unknown during a gap in the log, unless the server had stopped."""
    periods: list[_Period] = []
    state = ""
    for event, following in pairwise(events):
        state = _state_after(event, state)
        is_continuous = following.time - event.time <= _KNOWN_FOR_S and following.kind != "start"
        if not state or not (is_continuous or state == "stopped"):
            continue
        if periods and periods[-1].end == event.time and periods[-1].state == state:
            periods[-1].end = following.time
        else:
            periods.append(_Period(event.time, following.time, state))
    return periods


def _state_after(event: Event, state: str) -> str:
    is_still_stopped = state == "stopped" and event.kind != "start"
    names_itself_as_leader = event["leader"] == event.server
    if is_still_stopped or names_itself_as_leader:
        return state
    return _STATE_AFTER.get(event.kind, state)

"""Render the diagnoses as a single HTML document without scripts.

Each incident has a timeline with one row per server. Horizontal positions are percentages of the width, so that text
doesn't shrink on a phone.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from raftsim.ops.logs.answers import MAX_SHOWN, Answer, notes, nothing_found
from raftsim.ops.logs.causes import FAULT, HARMLESS
from raftsim.ops.logs.events import Event, Logs, clock
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, STEP_DOWN_EVENTS
from raftsim.report.formatting import count
from raftsim.report.html import Html, join, tag
from raftsim.report.html_document import html_document
from raftsim.trace.sentences import phrase
from raftsim.trace.server_names import Names

# How many lines to show per incident, besides the evidence. Half come from the start and half from the end.
MARKS: Final = 120
GAP_S: Final = 3  # A server's state is considered unknown after this long without a log line.
ROW: Final = 44  # height in pixels
_STATES: Final = {  # The state that a server is in after each kind of event.
    **dict.fromkeys(("leader", "acquired"), "leader"),
    **dict.fromkeys(CAMPAIGN_EVENTS, "candidate"),
    **dict.fromkeys((*STEP_DOWN_EVENTS, "follower", "follows", "start"), "follower"),
    "stop": "stopped",
}
_LEGEND: Final = {
    "leader": "leads",
    "candidate": "hears no leader",
    "follower": "follows",
    "stopped": "is stopped",
    "unknown": "unknown: no known line in its log",
}


def page(logs: Logs, answers: Sequence[Answer]) -> str:
    shown = answers[:MAX_SHOWN]
    levels = {answer.level for answer in answers} - {HARMLESS}
    total = sum(1 + len(answer.repeats) for answer in answers)
    title = f"{count(total, 'incident')} in {count(logs.lines, 'line')}"
    texts = [*([] if answers else nothing_found(logs)), *notes(logs, answers)]
    header = tag("header", tag("h1", title), *(tag("p", text) for text in texts), _overview(shown))
    sections = (_section(number, answer) for number, answer in enumerate(shown, 1))
    outcome = "open" if levels else "pass"
    if FAULT in levels:
        outcome = "violated"
    return html_document(title, outcome, header, tag("main", *sections))


def _overview(answers: Sequence[Answer]) -> Html | None:
    """Render a timeline of all incidents, with links to their sections."""
    times = [
        (n, occurrence.time) for n, answer in enumerate(answers, 1) for occurrence in [answer, *answer.repeats[-MARKS:]]
    ]
    if len(times) < 2:
        return None
    x, axis = _axis([time for _, time in times], 44, date=True)
    marks = (
        tag("a", tag("circle", cx=x(time), cy=14, r=11), tag("text", str(n), x=x(time), y=18), href=f"#answer-{n}")
        for n, time in reversed(times)
    )
    return tag("svg", axis, *marks, class_="logs overview", height=48, aria_label="The incidents in their order")


def _axis(times: Sequence[float], y: float, *, date: bool = False) -> tuple[Callable[[float], str], Html]:
    """Return a function that maps a time to a horizontal position, and the labels for the first and last times."""
    first, last = min(times), max(times)
    labels = join(
        tag("text", clock(first, date=date), x="0%", y=y),
        tag("text", clock(last, date=date), x="100%", y=y, text_anchor="end"),
    )
    return lambda time: f"{4 + 92 * (time - first) / max(last - first, 1e-3):.2f}%", labels


def _section(number: int, answer: Answer) -> Html:
    events = answer.incident.events
    shown_events = {*events[: MARKS // 2], *events[-MARKS // 2 :], *answer.proof}
    lines = {(event.file, event.number): event for event in [*events, *answer.proof] if event in shown_events}
    ids = {event: f"line-{number}-{n}" for n, event in enumerate(sorted(lines.values(), key=lambda event: event.time))}
    return tag(
        "section",
        tag("h2", f"{number}. {clock(answer.time, date=True)}", tag("small", answer.level)),
        tag("p", answer.says, class_="reason"),
        *(tag("p", *_with_code(text)) for text in answer.remarks()),
        _timeline(events, ids, answer.proof),
        tag("ul", *(tag("li", label, class_=f"key {state}") for state, label in _LEGEND.items()), class_="legend"),
        tag("p", "The proof. A click on a dot of the time line adds its line.", class_="aside"),
        tag("ol", *(_line(event, id, is_proof=event in answer.proof) for event, id in ids.items()), class_="lines"),
        id=f"answer-{number}",
    )


def _with_code(text: str) -> Iterator[str]:
    return (tag("code", part) if n % 2 else part for n, part in enumerate(text.split("`")))


def _timeline(events: Sequence[Event], ids: dict[Event, str], proof: Sequence[Event]) -> Html:
    servers = sorted({event.server for event in events})[:9]
    x, axis = _axis([event.time for event in events], ROW * len(servers) + 14)
    parts = [axis]
    for row, server in enumerate(servers):
        y, server_events = ROW * row + 28, [event for event in events if event.server == server]
        parts += [tag("text", server, x="0%", y=y - 14), tag("line", x1="4%", x2="96%", y1=y, y2=y, class_="unknown")]
        parts += [tag("line", x1=x(a), x2=x(b), y1=y, y2=y, class_=state) for a, b, state in _spans(server_events)]
        for event in sorted((event for event in server_events if event in ids), key=proof.__contains__):
            dot = tag("circle", tag("title", _describe(event)), cx=x(event.time), cy=y, r=7 if event in proof else 4)
            parts.append(tag("a", dot, href=f"#{ids[event]}", class_="proof" if event in proof else None))
    return tag("svg", *parts, class_="logs", height=ROW * len(servers) + 18, aria_label="The servers over time")


def _spans(events: Sequence[Event]) -> list[tuple[float, float, str]]:
    """Return the periods in which a server's state is known.

    The state is unknown during a gap in the log, unless the server logged that it was stopping.
    """
    spans: list[tuple[float, float, str]] = []
    state = ""
    for event, following in pairwise(events):
        is_unchanged = (state == "stopped" and event.kind != "start") or event["leader"] == event.server
        state = state if is_unchanged else _STATES.get(event.kind, state)
        if state and (state == "stopped" or (following.time - event.time <= GAP_S and following.kind != "start")):
            extends_last_span = spans and spans[-1][1:] == (event.time, state)
            spans.append((spans.pop()[0] if extends_last_span else event.time, following.time, state))
    return spans


def _describe(event: Event) -> str:
    """Describe an event the way a simulated run would, or fall back to the log message's fixed text."""
    if event.kind in ("stop", "start"):
        return phrase("fault", {"start": "restart"}.get(event.kind, "stop"), ["", event.server], Names({}))
    if event.kind not in ("leader", "candidate", "follows"):
        return f"{event.server}: {event.words}"
    description = phrase("role", _STATES[event.kind], {"term": "", **event.fields}, Names({}))
    return f"{event.server} {description.removesuffix(' in term ')}"


def _line(event: Event, id: str, *, is_proof: bool) -> Html:
    caption = tag("small", f"{clock(event.time)} {_describe(event)} ({event.file}:{event.number})")
    return tag("li", caption, tag("pre", event.text), id=id, class_="proof" if is_proof else None)

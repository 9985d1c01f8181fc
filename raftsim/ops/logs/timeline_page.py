"""Render the diagnoses and the digest as a single HTML document without scripts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.ops.logs.answers import MAX_SHOWN, Answer, notes, nothing_found
from raftsim.ops.logs.causes import FAULT, HARMLESS
from raftsim.ops.logs.events import Event, Logs, clock
from raftsim.ops.logs.timeline_chart import describe, overview, timeline
from raftsim.report.formatting import count
from raftsim.report.html import Html, tag
from raftsim.report.html_document import html_document

# How many lines to show per incident, besides the evidence. Half come from the start and half from the end.
_MARKS: Final = 120


def page(logs: Logs, answers: Sequence[Answer]) -> str:
    shown = answers[:MAX_SHOWN]
    total = sum(1 + len(answer.repeats) for answer in answers)
    title = f"{count(total, 'incident')} in {count(logs.lines, 'line')}"
    remarks = [*([] if answers else nothing_found(logs)), *notes(logs, answers)]
    header = tag("header", tag("h1", title), *(tag("p", remark) for remark in remarks), overview(_occurrences(shown)))
    sections = [_incident_section(number, answer) for number, answer in enumerate(shown, 1)]
    return html_document(title, _verdict(answers), header, tag("main", *sections))


def _verdict(answers: Sequence[Answer]) -> str:
    levels = {answer.level for answer in answers} - {HARMLESS}
    if FAULT in levels:
        return "violated"
    return "open" if levels else "pass"


def _occurrences(answers: Sequence[Answer]) -> list[tuple[int, float]]:
    return [
        (number, occurrence.time)
        for number, answer in enumerate(answers, 1)
        for occurrence in [answer, *answer.repeats[-_MARKS:]]
    ]


def _incident_section(number: int, answer: Answer) -> Html:
    events = answer.incident.events
    marked_events = _marked_events(events, answer.proof)
    anchors = {event: f"line-{number}-{index}" for index, event in enumerate(marked_events)}
    lines = [_line(event, anchor, is_evidence=event in answer.proof) for event, anchor in anchors.items()]
    return tag(
        "section",
        tag("h2", f"{number}. {clock(answer.time, date=True)}", tag("small", answer.level)),
        tag("p", answer.says, class_="reason"),
        *(tag("p", *_with_code(remark)) for remark in answer.remarks()),
        timeline(events, anchors, answer.proof),
        tag("p", "The evidence is below. Click a dot on the timeline to see its log line.", class_="aside"),
        tag("ol", *lines, class_="lines"),
        id=f"answer-{number}",
    )


def _marked_events(events: Sequence[Event], evidence: Sequence[Event]) -> list[Event]:
    """Return the events that get a dot on the timeline, one per log line, in time order."""
    candidates = [*events[: _MARKS // 2], *events[-_MARKS // 2 :], *evidence]
    by_line = {(event.file, event.number): event for event in candidates}
    return sorted(by_line.values(), key=lambda event: event.time)


def _with_code(text: str) -> Iterator[str]:
    """Render the parts of `text` between backticks as code."""
    for index, part in enumerate(text.split("`")):
        yield tag("code", part) if index % 2 else part


def _line(event: Event, anchor: str, *, is_evidence: bool) -> Html:
    caption = tag("small", f"{clock(event.time)} {describe(event)} ({event.file}:{event.number})")
    return tag("li", caption, tag("pre", event.text), id=anchor, class_="proof" if is_evidence else None)

"""Render the conclusions and the digest as a single HTML document without scripts."""

from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.base.phrases import counted
from raftsim.ops.logs.diagnosis.advice import steps_for
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote, Verdict
from raftsim.ops.logs.diagnosis.text_output import (
    MAX_SHOWN,
    USUAL_CAUSES_HEADING,
    context_sections,
    label,
    no_cause_lines,
    notes,
    period,
)
from raftsim.ops.logs.diagnosis.usual_causes import usual_causes
from raftsim.ops.logs.diagnosis.wording import history_remarks, location, quoted, related_remarks, summary
from raftsim.ops.logs.digest_html import digest_section
from raftsim.ops.logs.digest_output import has_problems
from raftsim.ops.logs.events import Event, Logs, clock
from raftsim.ops.logs.timeline_chart import describe, overview, timeline
from raftsim.ops.why.findings import Step
from raftsim.report.html import Html, tag
from raftsim.report.html_document import html_document

# How many lines to show per incident, besides the evidence. Half come from the start and half from the end.
_MARKS: Final = 120


def page(logs: Logs, conclusions: Sequence[Conclusion]) -> str:
    shown = conclusions[:MAX_SHOWN]
    total = sum(1 + len(conclusion.repeats) for conclusion in conclusions)
    title = f"{counted(total, 'incident')} in {counted(logs.lines, 'line')}"
    remarks = [*no_cause_lines(logs, conclusions), *notes(logs, conclusions)]
    header = tag("header", tag("h1", title), *(tag("p", remark) for remark in remarks), overview(_occurrences(shown)))
    sections = [_section(number, conclusion) for number, conclusion in enumerate(shown, 1)]
    context = [
        tag("section", tag("h2", heading), tag("pre", "\n".join(map(quoted, lines))))
        for heading, lines in context_sections(logs, conclusions)
    ]
    main = tag("main", *sections, digest_section(logs.digest), *context)
    return html_document(title, _verdict(logs, conclusions), header, main)


def _verdict(logs: Logs, conclusions: Sequence[Conclusion]) -> str:
    verdicts = {conclusion.verdict for conclusion in conclusions}
    if Verdict.FAULT in verdicts:
        return "violated"
    return "open" if Verdict.UNEXPLAINED in verdicts or has_problems(logs.digest) else "pass"


def _occurrences(conclusions: Sequence[Conclusion]) -> list[tuple[int, float]]:
    return [
        (number, occurrence.start)
        for number, conclusion in enumerate(conclusions, 1)
        for occurrence in [conclusion, *conclusion.repeats[-_MARKS:]]
        if occurrence.start
    ]


def _section(number: int, conclusion: Conclusion) -> Html:
    remarks = [*history_remarks(conclusion), *related_remarks(conclusion)]
    steps = [_step(step) for step in steps_for(conclusion)]
    return tag(
        "section",
        tag("h2", f"{number}. {label(conclusion)}", tag("small", period(conclusion))),
        tag("p", *_with_code(summary(conclusion)), class_="reason"),
        *(tag("p", *_with_code(remark)) for remark in remarks),
        tag("ol", *steps) if steps else None,
        *_usual_causes(conclusion),
        *_evidence(number, conclusion),
        id=f"answer-{number}",
    )


def _usual_causes(conclusion: Conclusion) -> Iterator[Html]:
    if causes := usual_causes(conclusion):
        yield tag("p", USUAL_CAUSES_HEADING)
        yield tag("ul", *(_step(cause.as_step()) for cause in causes))


def _step(step: Step) -> Html:
    if step.command:
        return tag("li", *_with_code(f"{step.instruction}:"), tag("pre", step.command))
    return tag("li", *_with_code(step.as_line()))


def _evidence(number: int, conclusion: Conclusion) -> Iterator[Html]:
    """Render the quoted lines, with a timeline if the conclusion was drawn from an incident."""
    if conclusion.incident is None:
        yield tag("ol", *(_line(quote, None, is_evidence=True) for quote in conclusion.evidence), class_="lines")
        return
    events = conclusion.incident.events
    evidence = [quote for quote in conclusion.evidence if isinstance(quote, Event)]
    anchors = {event: f"line-{number}-{index}" for index, event in enumerate(_marked_events(events, evidence))}
    lines = [_line(event, anchor, is_evidence=event in evidence) for event, anchor in anchors.items()]
    yield timeline(events, anchors, evidence)
    yield tag("p", "The evidence is below. Click a dot on the timeline to see its log line.", class_="aside")
    yield tag("ol", *lines, class_="lines")


def _marked_events(events: Sequence[Event], evidence: Sequence[Event]) -> list[Event]:
    """Return the events that get a dot on the timeline, one per log line, in time order."""
    candidates = [*events[: _MARKS // 2], *events[-_MARKS // 2 :], *evidence]
    by_line = {(event.file, event.number): event for event in candidates}
    return sorted(by_line.values(), key=lambda event: event.time)


def _with_code(text: str) -> Iterator[str]:
    """Render the parts of `text` between backticks as code."""
    for index, part in enumerate(text.split("`")):
        yield tag("code", part) if index % 2 else part


def _line(quote: Quote, anchor: str | None, *, is_evidence: bool) -> Html:
    description = describe(quote) if isinstance(quote, Event) else quote.server
    caption = tag("small", f"{clock(quote.time) if quote.time else ''} {description} ({location(quote)})")
    return tag("li", caption, tag("pre", quote.text), id=anchor, class_="proof" if is_evidence else None)

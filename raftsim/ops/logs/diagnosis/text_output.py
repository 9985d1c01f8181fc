"""Format conclusions for a terminal: the conclusion, what to do, the evidence, and then the digest."""

from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.base.phrases import counted
from raftsim.ops.logs.diagnosis.advice import steps_for
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.usual_causes import usual_causes
from raftsim.ops.logs.diagnosis.wording import history_remarks, quoted, related_remarks, summary
from raftsim.ops.logs.digest_output import digest_text, has_problems
from raftsim.ops.logs.digest_ranking import select
from raftsim.ops.logs.events import Logs, clock
from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.why.findings import Confidence, Step
from raftsim.trace.sentences import printable

MAX_SHOWN: Final = 30  # conclusions in text and HTML output
_SHOWN_REMARKS: Final = 5
USUAL_CAUSES_HEADING: Final = "Usual causes, which these logs don't confirm:"
_HINTS_HEADING: Final = "Other lines that may matter"
_LABELS: Final = {
    Confidence.PROVEN: "Proven cause",
    Confidence.LIKELY: "Likely cause",
    Confidence.SYMPTOM: "Symptom only",
}


class Layout:
    """Lays out each kind of line as plain text. A subclass can add color and wrapping."""

    def headline(self, conclusion: Conclusion, summary: str) -> str:
        return f"{label(conclusion)}: {summary}"

    def prose(self, text: str) -> str:
        return text

    def command(self, command: str, indent: str) -> str:
        return indent + command


_PLAIN: Final = Layout()


def text(logs: Logs, conclusions: Sequence[Conclusion], layout: Layout = _PLAIN) -> str:
    """Format the whole output. Control characters from the logs are escaped."""
    shown = conclusions[:MAX_SHOWN]
    texts = [_prose(no_cause_lines(logs, conclusions), layout)]
    texts += ["\n".join(_conclusion_lines(conclusion, layout)) for conclusion in shown]
    locations = {(quote.file, quote.number) for conclusion in shown for quote in conclusion.evidence}
    texts.append(layout.prose(digest_text(logs.digest, locations)))
    for heading, lines in context_sections(logs, conclusions):
        texts.append(_prose([f"{heading}:", *(f"    {quoted(line)}" for line in lines)], layout))
    texts.append(_prose(notes(logs, conclusions), layout))
    return "\n\n".join(filter(None, texts))


def context_sections(logs: Logs, conclusions: Sequence[Conclusion]) -> list[tuple[str, list[LogLine]]]:
    """Return the heading and lines of each section that follows the digest. They don't repeat earlier lines."""
    evidence = [quote for conclusion in conclusions[:MAX_SHOWN] for quote in conclusion.evidence]
    selection = select(logs.digest, {(quote.file, quote.number) for quote in evidence})
    shown = [*evidence, *(group.example for group in (*selection.own, *selection.others, *selection.harmless))]
    problems = [conclusion for conclusion in conclusions if not conclusion.is_harmless]

    hints = []
    if logs.context.is_short or problems or has_problems(logs.digest):
        hints = logs.context.hints_besides(quote.text for quote in shown)
    remaining, endings = [], []
    if not any(problem.confidence is Confidence.PROVEN for problem in problems):
        remaining = logs.context.routine_besides(quote.text for quote in (*shown, *hints))
    if all(problem.is_symptom for problem in problems):
        locations = {(quote.file, quote.number) for quote in (*shown, *hints, *remaining)}
        endings = logs.context.endings_besides(locations)
    sections = [(_HINTS_HEADING, hints), ("Remaining lines, one of each kind", remaining), ("Last lines", endings)]
    return [(heading, lines) for heading, lines in sections if lines]


def label(conclusion: Conclusion) -> str:
    return "Harmless" if conclusion.is_harmless else _LABELS[conclusion.confidence]


def period(conclusion: Conclusion) -> str:
    """Return when a problem was logged and whether it ended."""
    times = ""
    if conclusion.start:
        times = clock(conclusion.start, date=True)
        if int(conclusion.end) > int(conclusion.start):
            times += f" to {clock(conclusion.end, start=conclusion.start)}"
    if conclusion.is_harmless or not times:
        return times
    if conclusion.is_ongoing:
        return f"{times}, not resolved in these logs"
    return f"{times}, ended" if conclusion.has_recovered else times


def _conclusion_lines(conclusion: Conclusion, layout: Layout) -> Iterator[str]:
    yield layout.headline(conclusion, _printable(summary(conclusion)))
    if when := period(conclusion):
        yield _prose([f"  When: {when}"], layout)
    for remark in (*history_remarks(conclusion), *related_remarks(conclusion)[:_SHOWN_REMARKS]):
        yield _prose([f"  {remark}"], layout)
    # A fault that has ended needs no repair, but the steps for an election help to find out why it happened.
    is_repaired = conclusion.has_ended and conclusion.incident is None
    for number, step in enumerate(() if is_repaired else steps_for(conclusion), 1):
        yield from _step_lines(f"{number}.", step, layout)
    if causes := usual_causes(conclusion):
        yield _prose([f"  {USUAL_CAUSES_HEADING}"], layout)
        for cause in causes:
            yield from _step_lines("-", cause.as_step(), layout)
    yield _prose(["  Evidence:", *(f"    {quoted(quote)}" for quote in conclusion.evidence)], layout)


def _step_lines(marker: str, step: Step, layout: Layout) -> Iterator[str]:
    yield _prose([f"  {marker} {step.instruction}{':' if step.command else '.'}"], layout)
    if step.command:
        yield layout.command(_printable(step.command), indent="       ")


def no_cause_lines(logs: Logs, conclusions: Sequence[Conclusion]) -> list[str]:
    """Return the headline for logs without a finding, so that errors are never summarized as harmless."""
    if not all(conclusion.is_harmless for conclusion in conclusions):
        return []
    lines = counted(logs.lines, "line")
    if has_problems(logs.digest):
        return [f"No cause identified in {lines}. Check the warnings and errors below."]
    # A few lines can't show that a usually harmless error was temporary.
    has_errors = any(group.example.level >= Level.ERROR for group in logs.digest.groups)
    is_inconclusive = logs.context.is_short and (has_errors or bool(logs.events))
    if not conclusions and (is_inconclusive or _HINTS_HEADING in dict(context_sections(logs, conclusions))):
        return [f"No cause identified in {lines}. Check the lines below."]
    if logs.omitted_lines or logs.truncated_lines or logs.skipped_files or logs.problems or logs.kept_from:
        return [f"No cause identified in {lines}, but some of the input wasn't analyzed. See the notes below."]
    return [] if conclusions else [f"No problems found in {lines}."]


def notes(logs: Logs, conclusions: Sequence[Conclusion]) -> list[str]:
    """Return caveats about the input and the output."""
    if len(conclusions) <= MAX_SHOWN:
        return logs.notes
    return [
        *logs.notes,
        f"Showing the first {MAX_SHOWN} of {len(conclusions):,} conclusions. Use -json to see them all.",
    ]


def _prose(lines: Sequence[str], layout: Layout) -> str:
    return layout.prose("\n".join(map(_printable, lines)))


def _printable(line: str) -> str:
    return printable(line.replace("\N{NO-BREAK SPACE}", " ").replace("\t", " "))

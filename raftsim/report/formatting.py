"""Format times, durations, and lists for display."""

from collections.abc import Iterable

from raftsim.base.phrases import plain_duration
from raftsim.trace.timeline.model import Span

_GAP = "\N{NO-BREAK SPACE}"  # separates a number from its unit
_LABELS = {"frozen": "paused", "cut off": "isolated"}  # the keys are public values in report.json


def clock(time_s: float) -> str:
    """Format an event's time, measured from the start of the run."""
    return f"{time_s:.3f}{_GAP}s"


def duration_text(duration_s: float) -> str:
    """Format a duration for an HTML page, where it must not wrap."""
    return plain_duration(duration_s).replace(" ", _GAP)


def span_title(span: Span) -> str:
    """Describe a role or a fault, starting with the server's name."""
    return f"{span.server}: {span_text(span)}"


def span_label(span: Span) -> str:
    """Return the display name of a role or a kind of fault."""
    return _LABELS.get(span.what, span.what)


def span_text(span: Span) -> str:
    """Describe a role or a fault, without the server's name."""
    if span.cut_from and not span.cut_both_ways:
        return span.detail
    separator = " " if span.term is None else " in "
    return separator.join(filter(None, (span_label(span), span.detail)))


def listed(names: Iterable[str]) -> str:
    return ", ".join(names) or "none"

"""Format times, durations, counts, and lists for display."""

from __future__ import annotations

from collections.abc import Iterable

from raftsim.report.report_model import Span

_GAP = "\N{NO-BREAK SPACE}"  # separates a number from its unit


def clock(time_s: float) -> str:
    """Format an event's time, measured from the start of the run."""
    return f"{time_s:.3f}{_GAP}s"


def lasted(duration_s: float) -> str:
    if duration_s >= 1:
        return f"{duration_s:,.{1 if duration_s >= 10 else 2}f}{_GAP}s"
    return f"{duration_s * 1000:.{0 if duration_s >= 0.01 else 1}f}{_GAP}ms"


def lasting(span: Span) -> str:
    """A role or a fault with its server."""
    return " ".join(filter(None, (span.server, span.what, span.detail)))


def count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def listed(names: Iterable[str]) -> str:
    return ", ".join(names) or "none"

"""Formats counts, lists, durations, and sizes for messages."""

from collections.abc import Sequence


def counted(number: int, noun: str) -> str:
    """Return a count and its noun, such as `1 seed` or `2,000 seeds`."""
    return f"{number:,} {noun}" if number == 1 else f"{number:,} {noun}s"


def listed(names: Sequence[str], conjunction: str = "and") -> str:
    """Join names as in `a, b, and c`."""
    if len(names) <= 2:
        return f" {conjunction} ".join(names)
    return f"{', '.join(names[:-1])}, {conjunction} {names[-1]}"


def plain_duration(duration_s: float) -> str:
    """Format a duration for text or JSON."""
    if duration_s >= 1:
        return f"{duration_s:,.{1 if duration_s >= 10 else 2}f} s"
    return f"{duration_s * 1000:.{0 if duration_s >= 0.01 else 1}f} ms"


def plain_size(size_bytes: int) -> str:
    """Format a size in decimal units, such as `12 B` or `3.4 MB`."""
    for unit, unit_bytes in (("GB", 10**9), ("MB", 10**6), ("kB", 10**3)):
        if size_bytes >= unit_bytes:
            return f"{size_bytes / unit_bytes:,.1f} {unit}"
    return f"{size_bytes} B"

"""Formats a count with its noun."""

from __future__ import annotations


def counted(number: int, noun: str) -> str:
    """Return a count and its noun, such as `1 seed` or `2,000 seeds`."""
    return f"{number:,} {noun}" if number == 1 else f"{number:,} {noun}s"

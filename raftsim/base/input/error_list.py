"""Limit the number of errors or warnings that a validator reports."""

from collections.abc import Sequence, Sized
from typing import Final

MAX_ERRORS: Final = 100


def is_full(messages: Sized) -> bool:
    """Return whether further messages will only be counted, so that they aren't worth a search for a suggestion."""
    return len(messages) >= MAX_ERRORS


def abridged(messages: Sequence[str], noun: str = "error") -> list[str]:
    """Return the first messages, followed by a line that counts any others."""
    omitted = len(messages) - MAX_ERRORS
    if omitted <= 0:
        return list(messages)
    plural = "" if omitted == 1 else "s"
    return [*messages[:MAX_ERRORS], f"{omitted:,} more {noun}{plural} not shown (the limit is {MAX_ERRORS})"]

"""Minimize a failing input with delta debugging, using the variant that tests only complements.

See Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

T = TypeVar("T")


def ddmin(items: Sequence[T], fails: Callable[[Sequence[T]], bool]) -> list[T]:
    """Return a subsequence of `items` that still fails, but passes if any one more item is removed.

    The full input must fail. The result is minimal only if `fails` is deterministic. An exception from `fails` aborts
    the search.
    """
    kept = list(items)
    size = max(1, len(kept) // 2)
    while kept:
        kept, less = _without_parts(kept, size, fails)
        if size == 1 and not less:
            break
        size = max(1, min(size // 2, len(kept) // 2))
    return kept


def _without_parts(kept: list[T], size: int, fails: Callable[[Sequence[T]], bool]) -> tuple[list[T], bool]:
    """Remove every unneeded chunk of `size` items. Start from the end, because late items are often irrelevant."""
    less = False
    end = len(kept)
    while end > 0:
        begin = max(0, end - size)
        rest = kept[:begin] + kept[end:]
        if fails(rest):
            kept = rest
            less = True
        end = begin
    return kept, less

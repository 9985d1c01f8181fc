"""Delta debugging: finds a minimal part of an input that still fails, in the form that tries complements only.

Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

T = TypeVar("T")


def ddmin(items: Sequence[T], fails: Callable[[Sequence[T]], bool]) -> list[T]:
    """A part of `items`, in their order, that still fails, and passes if any single item more is left out.

    All `items` together must fail. The result is minimal only if `fails` always gives the same answer to the same
    question. An exception of `fails` ends the search.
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
    """Leave out every group of `size` neighbours that is not needed, the last ones first: late items are often idle."""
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

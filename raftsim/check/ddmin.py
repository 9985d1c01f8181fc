"""Minimize a failing input with delta debugging, using the variant that tests only complements.

See Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input, 2002.
"""

from collections.abc import Callable, Sequence


def ddmin[T](items: Sequence[T], fails: Callable[[Sequence[T]], bool]) -> list[T]:
    """Return a subsequence of `items` that still fails, but passes if any one more item is removed.

    The full input must fail. The result is minimal only if `fails` is deterministic. An exception from `fails` aborts
    the search.
    """
    remaining = list(items)
    size = max(1, len(remaining) // 2)
    while remaining:
        remaining, reduced = _without_parts(remaining, size, fails)
        if size == 1 and not reduced:
            break
        size = max(1, min(size // 2, len(remaining) // 2))
    return remaining


def _without_parts[T](remaining: list[T], size: int, fails: Callable[[Sequence[T]], bool]) -> tuple[list[T], bool]:
    """Remove every unneeded chunk of `size` items. Start from the end, because late items are often irrelevant."""
    reduced = False
    end = len(remaining)
    while end > 0:
        start = max(0, end - size)
        candidate = remaining[:start] + remaining[end:]
        if fails(candidate):
            remaining = candidate
            reduced = True
        end = start
    return remaining, reduced

"""Counts that are kept up to date step by step, and that the swarms compare with their sources."""

from collections import Counter
from collections.abc import Iterable, Iterator

type Recount = tuple[str, int, int]  # a plural noun, the cached count, and the count from its source


def recount_each(noun: str, cached: Counter[str], source: Iterable[str]) -> Iterator[Recount]:
    """Compare each key's count with its occurrences in `source`. `noun` is followed by the key."""
    actual = Counter(source)
    for key in sorted({*cached, *actual}):
        yield f"{noun} {key}", cached[key], actual[key]

"""Pick the records that are worth parsing, without decoding the others.

Most lines differ only in numbers and IDs. Without those, a large log has few distinct *shapes*, and each shape needs to
be searched for keywords only once.
"""

import re
from bisect import bisect
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, compress
from typing import Final, NamedTuple

from raftsim.ops.logs.reading.formats import ERROR_WORDS

_HEX: Final = b"0123456789abcdef"
_CACHED_SHAPE_BYTES: Final = 1 << 23
_SEARCHED_BYTES: Final = 4096
# Random names make every line's shape unique. After this many shapes, paths and long values are omitted from them.
_PRECISE_SHAPES: Final = 5000
_PATH: Final = re.compile(rb'/[^ "\n\t,\]]{6,}')
_LONG_VALUE: Final = re.compile(rb'=[^ "\n\t,]{9,}')
# Signs of a warning or an error, besides ERROR_WORDS. A line that merely looks like one is dropped after it's parsed.
_ALARMING: Final = ("warn", "[err", "erro", "fata", "pani", "crit", "wrn ", "ftl ", "w | ", "e | ", "c | ", "==> ")
_ALARMING_PATTERNS: Final = (
    re.compile(rb"SIG(?:SEGV|BUS|ABRT|ILL): "),
    re.compile(rb"[WEF]\d{4} \d\d:"),
    re.compile(rb'"PRIORITY" ?: ?"[0-4]'),
)

Keywords = tuple[str, ...]


class Candidate(NamedTuple):
    """The lines in a block that have the same shape, their keywords, and how often that shape has occurred so far."""

    positions: list[int]
    keywords: Keywords
    occurrences: int


class Selector:
    """Finds the lines that contain a keyword or look alarming. Keywords must be lowercase."""

    def __init__(self, keywords: Iterable[str]) -> None:
        self._keywords = [
            (keyword, keyword.encode(), frozenset(keyword.encode().split()[1:-1]))
            for keyword in sorted({*keywords, *_ALARMING, *ERROR_WORDS})
        ]
        self._selected: dict[bytes, Keywords] = {}
        self._seen = set[bytes]()
        self._seen_bytes = 0
        self._learned = 0
        self._occurrences = Counter[bytes]()

    def select(self, block: bytes, lines: Sequence[bytes]) -> list[Candidate]:
        """Return the candidates among `lines`, which is `block` split at line breaks."""
        if self._seen_bytes > _CACHED_SHAPE_BYTES:
            self._selected, self._seen, self._seen_bytes = {}, set(), 0
            self._occurrences.clear()
        without_hex = block.translate(None, _HEX)
        if self._learned > _PRECISE_SHAPES:
            without_hex = _LONG_VALUE.sub(b"=", _PATH.sub(b"/", without_hex))
        shapes = without_hex.split(b"\n")
        if not self._seen.issuperset(shapes):
            examples = dict(zip(shapes, lines, strict=True))
            self._learn({shape: line for shape, line in examples.items() if shape not in self._seen})
        positions = defaultdict[bytes, list[int]](list)
        for position in compress(range(len(shapes)), map(self._selected.__contains__, shapes)):
            positions[shapes[position]].append(position)
        self._occurrences.update({shape: len(positions[shape]) for shape in positions})
        return [Candidate(positions[shape], self._selected[shape], self._occurrences[shape]) for shape in positions]

    def _learn(self, examples: dict[bytes, bytes]) -> None:
        shapes, lines = list(examples), [line[:_SEARCHED_BYTES] for line in examples.values()]
        self._seen.update(shapes)
        self._learned += len(shapes)
        self._seen_bytes += sum(map(len, shapes)) + 100 * len(shapes)
        line_ends = list(accumulate(len(line) + 1 for line in lines))
        for offset, keyword in self._find_keywords(b"\n".join(lines) + b"\n"):
            shape = shapes[bisect(line_ends, offset)]
            self._selected[shape] = (*self._selected.get(shape, ()), keyword)

    def _find_keywords(self, text: bytes) -> Iterator[tuple[int, str]]:
        """Yield the offset of each keyword's first occurrence in each line."""
        lower = text.lower()
        words = set(lower.split())
        for keyword, encoded, inner_words in self._keywords:
            offset = lower.find(encoded) if inner_words <= words else -1
            while offset >= 0:
                yield offset, keyword
                offset = lower.find(encoded, lower.find(b"\n", offset) + 1)
        for pattern in _ALARMING_PATTERNS:
            yield from ((match.start(), "warn") for match in pattern.finditer(text))

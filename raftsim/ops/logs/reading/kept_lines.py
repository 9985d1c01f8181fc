"""Keep the warnings and errors in bounded memory, until their servers, products, and clocks are known.

A long run of similar lines collapses into its first lines and its last line, which counts the lines in between. As the
store fills up, runs get shorter and lines need less in common to be similar, so a new kind of error still finds room.
"""

import re
from collections.abc import Iterator
from typing import Final

from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.logs.reading.product_detection import Attribution

MAX_KEPT_LINES: Final = 30_000  # A long line takes the space of several.
# How full the store can be and still accept a new kind of line, so that warnings can't crowd out errors.
_USABLE_SHARE: Final = {Level.FATAL: 1, Level.ERROR: 0.95}
_OTHER_SHARE: Final = 0.85
_CHARS_PER_LINE: Final = 500
_LONG_RUN: Final = 20
_SHORT_RUN: Final = 2
_WITHOUT_HEX: Final = str.maketrans("", "", "0123456789abcdef")
_ADDRESS_OR_ID: Final = re.compile(r"\b(?:\d{1,3}(?:\.\d{1,3}){3}|[0-9a-f]{15,16}\b)")
_WORD: Final = re.compile(r"(?<!\S)[A-Za-z]+(?=[:,]?(?: |$))")


class KeptLines:
    """`omitted` is the number of lines that didn't fit."""

    def __init__(self) -> None:
        self.omitted = 0
        self._runs: dict[tuple[object, ...], list[tuple[LogLine, Attribution]]] = {}
        self._size = 0

    def __iter__(self) -> Iterator[tuple[LogLine, Attribution]]:
        return (entry for run in self._runs.values() for entry in run)

    def add(self, line: LogLine, attribution: Attribution) -> None:
        fullness = self._size / MAX_KEPT_LINES
        key = (attribution, line.level, *_exact_key(line))
        if key not in self._runs and fullness > 2 / 3:
            key = (attribution, line.level, *_rough_key(line))
        if key not in self._runs and fullness >= _USABLE_SHARE.get(line.level, _OTHER_SHARE):
            self.omitted += line.count
            return
        run = self._runs.setdefault(key, [])
        if len(run) >= (_LONG_RUN if fullness < 1 / 3 else _SHORT_RUN):
            replaced, _ = run.pop()
            line.count += replaced.count
            self._size -= _size(replaced)
        run.append((line, attribution))
        self._size += _size(line)


def _size(line: LogLine) -> int:
    return 1 + len(line.text) // _CHARS_PER_LINE


def _exact_key(line: LogLine) -> tuple[str, ...]:
    text = " ".join((line.message, *line.fields.values()))
    return text.translate(_WITHOUT_HEX), *_ADDRESS_OR_ID.findall(text)[:2]


def _rough_key(line: LogLine) -> tuple[str, ...]:
    return line.logger, *_WORD.findall(line.message)[:3], *_WORD.findall(line.error)[-2:]

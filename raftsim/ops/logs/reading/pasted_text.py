"""Repair the line breaks of pasted logs, which may be wrapped, pretty-printed, or run together."""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from raftsim.ops.logs.reading.formats import STACK_FRAME, STARTUP_ERROR
from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.parsed_line import Format
from raftsim.ops.logs.reading.timestamps import TIMESTAMP

_WIDTHS: Final = range(60, 260)
_LONGEST_OBJECT_LINES: Final = 100
_RECORD_START: Final = re.compile(rf'(?<!\S)(?:{TIMESTAMP.pattern} (?:\[[A-Z]{{3,5}}\]|[CEWNI] \|) |\{{"@?level":)')


def repair_line_breaks(lines: Sequence[str]) -> Iterator[tuple[int, str]]:
    """Yield each record with the number of its first line."""
    for number, text in _join_objects(_unwrap(lines)):
        starts = [match.start() for match in _RECORD_START.finditer(text)]
        # The text before the first record is that record's prefix.
        for start, end in pairwise([0, *starts[1:], len(text)]):
            yield number, text[start:end]


def _join_objects(lines: Iterable[tuple[int, str]]) -> Iterator[tuple[int, str]]:
    """Put each pretty-printed JSON object on one line."""
    pending: list[tuple[int, str]] = []
    for number, text in lines:
        if not pending and text.strip() != "{":
            yield number, text
            continue
        pending.append((number, text))
        if text.rstrip(", ") == pending[0][1].rstrip().replace("{", "}"):
            yield pending[0][0], "".join(part.strip() for _, part in pending)
            pending = []
        elif len(pending) > _LONGEST_OBJECT_LINES:
            yield from pending
            pending = []
    yield from pending


def _unwrap(lines: Sequence[str]) -> Iterator[tuple[int, str]]:
    """Rejoin the lines that a terminal or an email client wrapped at a fixed width."""
    width = max(map(len, lines))
    breaks = [n for n, pair in enumerate(pairwise(lines), 1) if width in _WIDTHS and _is_break(*pair, width)]
    # The longest line of any text reaches the width, so a single break proves nothing.
    continued = set(breaks if len(breaks) > 1 else ())
    # Terminals break in the middle of a word, and email clients break at a space.
    separator = "" if all(len(lines[n - 1]) >= width - 1 for n in continued) else " "
    number, text = 1, lines[0]
    for n, line in enumerate(lines[1:], 1):
        if n in continued:
            text += (separator or " " * (width - len(lines[n - 1]))) + line
        else:
            yield number, text
            number, text = n + 1, line
    yield number, text


def _is_break(line: str, following: str, width: int) -> bool:
    """Return whether `following` looks like the rest of `line`."""
    first_word = following.split(" ", 1)[0]
    if not following.strip() or following.startswith(("  ", "\t", "```")) or len(line) + 1 + len(first_word) <= width:
        return False
    if STARTUP_ERROR.match(following) or STACK_FRAME.match(following):
        return False
    parsed = parse_line(following)
    starts_record = parsed.format is not Format.UNKNOWN and (following.startswith(("{", "[", "=")) or parsed.logger)
    return not (starts_record or parsed.program or (parsed.timestamp and (parsed.level or following[0].isdigit())))

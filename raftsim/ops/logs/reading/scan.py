"""Parse the lines of a file that can matter, and give each one a time."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.ops.logs.reading.blocks import MAX_LINE_BYTES, Block, read_blocks
from raftsim.ops.logs.reading.continuations import MOST_CONTINUATIONS, join_continuations
from raftsim.ops.logs.reading.formats import SERVER_OUTPUT, has_level
from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.ops.logs.reading.selection import Candidate, Keywords, Selector
from raftsim.ops.logs.reading.sources import Source
from raftsim.ops.logs.reading.timestamps import Timestamp

_OPENING_LINES: Final = 100  # These are always parsed, because they tend to identify the product.
_NEARBY_LINES: Final = 40  # A line without a timestamp takes one from this many lines away at most.
# Beyond this point in a file, only a sample of a flood of similar lines is parsed. The rest are counted.
_EXACT_BYTES: Final = 1 << 20
_FLOOD_LINES: Final = 24  # in one block
_FLOOD_EDGE_LINES: Final = 4
_SAMPLE_EVERY: Final = 7  # a prime, so that the sample covers servers and peers that take turns
_SAMPLE_GAP_S: Final = 10

_LOG_NAME: Final = re.compile(r"(?:\.(?:log|out|err)|syslog|messages|journal|dmesg)(?:[.-][\w.-]{0,30})?$")
_TRACE_START: Final = re.compile(rb'\s*\{[^\n]{0,200}"schema"')
_FILE_HEADING: Final = re.compile(r"==> (?:\S*/)?([\w.-]+?)(?:\.log|\.txt)? <==$")  # from head and tail


@dataclass(slots=True)
class ScannedLine:
    """A parsed line, and the keywords in it. It stands for `count` similar lines.

    `has_later_time` is false if neither the line nor the lines after it have a timestamp.
    """

    parsed: ParsedLine
    number: int
    keywords: Keywords
    count: int
    has_later_time: bool = True


class Scanner:
    """Scans files. `needs_every_line` reports whether lines with some keywords must never be sampled."""

    def __init__(self, selector: Selector, needs_every_line: Callable[[Keywords], bool]) -> None:
        self.lines = 0
        self._selector = selector
        self._needs_every_line = needs_every_line

    def scan(self, source: Source, progress: Callable[[int], None]) -> Iterator[ScannedLine]:
        """Yield the lines in file order. A file that was found in a directory or an archive must look like a log."""
        size, heading = 0, ""
        for block in read_blocks(source.stream):
            records = block.data.split(b"\n")
            if not size and source.is_discovered and not _is_log(source.name, records):
                return
            for line in _parse_chosen(block, records, self._choose(block, records, size)):
                if match := _FILE_HEADING.match(line.parsed.text):
                    heading = match[1]
                else:
                    line.parsed.host = line.parsed.host or heading
                    yield line
            self.lines += block.lines
            size += len(block.data) + 1
            progress(size)

    def _choose(self, block: Block, records: Sequence[bytes], offset: int) -> dict[int, tuple[Keywords, int]]:
        """Return the keywords and the count for each position to parse."""
        opening = range(0 if offset else min(len(records), _OPENING_LINES))
        chosen: dict[int, tuple[Keywords, int]] = dict.fromkeys(opening, ((), 1))
        for candidate in self._selector.select(block.data, records):
            is_flood = offset > _EXACT_BYTES and len(candidate.positions) > _FLOOD_LINES
            step = (
                _sampling_step(candidate, records) if is_flood and not self._needs_every_line(candidate.keywords) else 1
            )
            for position, count in _sample(candidate.positions, step):
                chosen[position] = candidate.keywords, count
        return chosen


def _is_log(name: str, records: Sequence[bytes]) -> bool:
    if _TRACE_START.match(records[0]):
        return False
    if _LOG_NAME.search(name):
        return True
    lines = (parse_line(_decode(record)) for record in records[:_OPENING_LINES])
    return any((line.timestamp and (line.level or line.program)) or SERVER_OUTPUT.match(line.body) for line in lines)


def _sampling_step(candidate: Candidate, records: Sequence[bytes]) -> int:
    """Return how many lines of a flood one line can stand for without leaving a gap in the timeline."""
    positions = candidate.positions
    first, last = (parse_line(_decode(records[position])).timestamp for position in (positions[0], positions[-1]))
    interval_s = abs(last.seconds - first.seconds) / len(positions) if first and last else 0
    steps = (_SAMPLE_EVERY**2, _SAMPLE_EVERY)
    return next((step for step in steps if step * interval_s < _SAMPLE_GAP_S), 1)


def _sample(positions: Sequence[int], step: int) -> Iterator[tuple[int, int]]:
    """Yield the first and last positions and every `step`th in between, with how many each one stands for."""
    middle_end = len(positions) - _FLOOD_EDGE_LINES
    index = 0
    while index < len(positions):
        count = min(step, middle_end - index) if _FLOOD_EDGE_LINES <= index < middle_end else 1
        yield positions[index], count
        index += count


def _parse_chosen(
    block: Block, records: Sequence[bytes], chosen: dict[int, tuple[Keywords, int]]
) -> Iterator[ScannedLine]:
    next_unread, timestamps = 0, _NearbyTimestamps(records)
    for position in sorted(chosen):
        if position < next_unread or not records[position].strip():
            continue
        keywords, count = chosen[position]
        parsed = parse_line(_decode(records[position]))
        next_unread = position + 1
        if next_unread < len(records) and not has_level(_decode(records[next_unread])):
            following = records[next_unread : next_unread + MOST_CONTINUATIONS]
            parsed, used = join_continuations(parsed, map(_decode, following))
            for continuation in range(next_unread, next_unread + used):
                keywords += chosen[continuation][0] if continuation in chosen else ()
            next_unread += used
        line = ScannedLine(parsed, block.numbers[position], keywords, count)
        if parsed.timestamp is None and keywords:
            earlier, later = timestamps.around(position)
            # A banner precedes its process's log, and an error that ends a process follows the log.
            is_banner = parsed.body.startswith("==> ")
            parsed.timestamp = (later or earlier) if is_banner else (earlier or later)
            line.has_later_time = later is not None
        yield line


class _NearbyTimestamps:
    """Finds the timestamps around lines that have none. Positions must increase, so each record is parsed once."""

    def __init__(self, records: Sequence[bytes]) -> None:
        self._records = records
        self._earlier: Timestamp | None = None
        self._later: Timestamp | None = None
        self._position = -1  # the last record that was parsed

    def around(self, position: int) -> tuple[Timestamp | None, Timestamp | None]:
        self._position = max(self._position, position - _NEARBY_LINES)
        end = min(len(self._records) - 1, position + _NEARBY_LINES)
        while self._position < end and not (self._later and self._position > position):
            self._position += 1
            self._earlier = self._later or self._earlier
            self._later = parse_line(_decode(self._records[self._position])).timestamp
        if self._position > position:
            return self._earlier, self._later
        return self._later or self._earlier, None


def _decode(record: bytes) -> str:
    return record[:MAX_LINE_BYTES].decode(errors="replace")

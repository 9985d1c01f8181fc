"""Parse the lines of a file that can matter, and give each one a time."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.ops.logs.reading.blocks import MAX_LINE_BYTES, Block, read_blocks
from raftsim.ops.logs.reading.continuations import MOST_CONTINUATIONS, join_continuations
from raftsim.ops.logs.reading.formats import SERVER_OUTPUT, has_level
from raftsim.ops.logs.reading.parse_line import parse_line
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.ops.logs.reading.secrets import remove_secrets
from raftsim.ops.logs.reading.selection import Candidate, Keywords, Selector
from raftsim.ops.logs.reading.sources import Source
from raftsim.ops.logs.reading.stacks import CRASH_PREFIXES, STACK_RECORDS, add_stack
from raftsim.ops.logs.reading.timestamps import Timestamp

_OPENING_LINES: Final = 100  # These are always parsed, because they tend to identify the product.
_ENDING_RECORDS: Final = 4  # These are always parsed, because any block may be the last one.
_NEARBY_LINES: Final = 40  # A line without a timestamp takes one from this many lines away at most.
# Beyond this point in a file, only a sample of a flood of similar lines is parsed. The rest are counted.
_EXACT_BYTES: Final = 1 << 19
_FLOOD_LINES: Final = 200
_SAMPLING_STEPS: Final = (97, 7)  # primes, so that a sample covers servers and peers that take turns

_JOURNAL_EXPLANATION: Final = "\N{LIGHT SHADE}" * 2  # from journalctl -x
_LOG_NAME: Final = re.compile(r"(?:\.(?:log|out|err)|syslog|messages|journal|dmesg)(?:[.-][\w.-]{0,30})?$")
_TRACE_START: Final = re.compile(rb'\s*\{[^\n]{0,200}"schema"')
_FILE_HEADING: Final = re.compile(r"==> (?:\S*/)?([\w.-]+?)(?:\.log|\.txt)? <==$")  # from head and tail


@dataclass(slots=True)
class ScannedLine:
    """A parsed line, and the keywords in it. It stands for `count` similar lines, or 0 if it only ends a block.

    `has_later_time` is false if neither the line nor the lines after it have a timestamp.
    """

    parsed: ParsedLine
    number: int
    keywords: Keywords
    count: int
    has_later_time: bool = True


class Scanner:
    """Scans files. `longest_gap_s` returns the time that sampling may skip between lines with some keywords."""

    def __init__(self, selector: Selector, longest_gap_s: Callable[[Keywords], float]) -> None:
        self.lines = 0
        self.truncated_lines = 0
        self.skipped_files = 0
        self._selector = selector
        self._longest_gap_s = longest_gap_s

    def scan(self, source: Source, progress: Callable[[int], None]) -> Iterator[ScannedLine]:
        """Yield the lines in file order. A file that was found in a directory or an archive must look like a log."""
        size, heading = 0, ""
        for block in read_blocks(source.stream, source.budget):
            records = block.data.split(b"\n")
            if not size and source.is_discovered and not _is_log(source.name, block, records):
                self.skipped_files += 1
                return
            if max(map(len, records)) >= MAX_LINE_BYTES:
                self.truncated_lines += sum(len(record) >= MAX_LINE_BYTES for record in records)
            chosen = self._choose(block, records, size)
            source.budget.spend_parsed(len(chosen))
            for line in _parse_chosen(block, records, chosen):
                if match := _FILE_HEADING.match(line.parsed.text):
                    heading = match[1]
                else:
                    line.parsed.host = line.parsed.host or heading
                    yield line
            self.lines += block.lines
            size += len(block.data) + 1
            progress(size)
            source.budget.spend_records(max(block.lines, len(records)))

    def _choose(self, block: Block, records: Sequence[bytes], offset: int) -> dict[int, tuple[Keywords, int]]:
        """Return the keywords and the count for each position to parse."""
        opening = range(0 if offset else min(len(records), _OPENING_LINES))
        ending = range(max(len(records) - _ENDING_RECORDS, 0), len(records))
        chosen: dict[int, tuple[Keywords, int]] = dict.fromkeys(ending, ((), 0))
        chosen.update(dict.fromkeys(opening, ((), 1)))
        for candidate in self._selector.select(block.data, records):
            step = self._sampling_step(candidate, block, records) if offset > _EXACT_BYTES else 1
            for position, count in _sample(candidate.positions, step):
                chosen[position] = candidate.keywords, count
        return chosen

    def _sampling_step(self, candidate: Candidate, block: Block, records: Sequence[bytes]) -> int:
        """Return how many similar lines one parsed line can stand for."""
        positions, longest_gap_s = candidate.positions, self._longest_gap_s(candidate.keywords)
        if candidate.occurrences < _FLOOD_LINES or len(positions) < _SAMPLING_STEPS[-1] or not longest_gap_s:
            return 1
        first, last = (
            parse_line(block.text(records[position])).timestamp for position in (positions[0], positions[-1])
        )
        interval_s = abs(last.seconds - first.seconds) / len(positions) if first and last else 0
        return next((step for step in _SAMPLING_STEPS if step * interval_s < longest_gap_s), 1)


def _is_log(name: str, block: Block, records: Sequence[bytes]) -> bool:
    if _TRACE_START.match(records[0]):
        return False
    if _LOG_NAME.search(name):
        return True
    lines = (parse_line(block.text(record)) for record in records[:_OPENING_LINES])
    return any((line.timestamp and (line.level or line.program)) or SERVER_OUTPUT.match(line.body) for line in lines)


def _sample(positions: Sequence[int], step: int) -> Iterator[tuple[int, int]]:
    """Yield every `step`th position and the last one, each with the number of positions that it stands for."""
    last = len(positions) - 1
    for index in range(0, last, step):
        yield positions[index], min(step, last - index)
    yield positions[last], 1


def _parse_chosen(
    block: Block, records: Sequence[bytes], chosen: dict[int, tuple[Keywords, int]]
) -> Iterator[ScannedLine]:
    next_unread, timestamps = 0, _NearbyTimestamps(block, records)
    for position in sorted(chosen):
        if position < next_unread or not records[position].strip():
            continue
        keywords, count = chosen[position]
        parsed = parse_line(block.text(records[position]))
        if parsed.body.startswith(_JOURNAL_EXPLANATION):
            continue
        next_unread = position + 1
        if next_unread < len(records) and not has_level(block.text(records[next_unread])):
            following = records[next_unread : next_unread + MOST_CONTINUATIONS]
            parsed, used = join_continuations(parsed, map(block.text, following))
            if parsed.body.startswith(CRASH_PREFIXES):
                add_stack(parsed, map(block.text, records[next_unread : next_unread + STACK_RECORDS]))
            for continuation in range(next_unread, next_unread + used):
                keywords += chosen[continuation][0] if continuation in chosen else ()
            next_unread += used
        remove_secrets(parsed)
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

    def __init__(self, block: Block, records: Sequence[bytes]) -> None:
        self._block = block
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
            self._later = parse_line(self._block.text(self._records[self._position])).timestamp
        if self._position > position:
            return self._earlier, self._later
        return self._later or self._earlier, None

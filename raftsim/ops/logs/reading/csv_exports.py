"""Read CSV and TSV exports, with their columns in any order and with or without a header."""

import csv
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Final, NamedTuple

from raftsim.ops.logs.reading.formats import LEVELS, has_level
from raftsim.ops.logs.reading.json_records import HOST_KEYS, MESSAGE_KEYS, TIME_KEYS, Record
from raftsim.ops.logs.reading.timestamps import TIMESTAMP, parse_timestamp

_SAMPLE_ROWS: Final = 20
_LONGEST_ROW_LINES: Final = 100
_COLUMN_NAME: Final = re.compile(r"(?:[A-Za-z_@#][\w@. ()/\[\]-]{0,60})?")
_NAME: Final = re.compile(r"[A-Za-z][\w.-]*|\d+\.\d+\.\d+\.\d+")


class Layout(NamedTuple):
    delimiter: str
    columns: Sequence[str]
    has_header: bool


def detect_layout(head: str) -> Layout | None:
    """Return the layout of a file that starts with `head`, or None if the file isn't a table of log lines."""
    lines = head.lstrip().split("\n")[: 5 * _SAMPLE_ROWS]
    for delimiter in ",;\t":
        rows = list(islice(_rows(lines, delimiter), _SAMPLE_ROWS))
        if not rows or len(rows[0]) < 2:
            continue
        if _is_header(rows[0], rows[1:]):
            return Layout(delimiter, _named_columns(rows[0], rows[1:]), has_header=True)
        complete_rows = rows[:-1] or rows
        # zap's console format is also separated by tabs.
        if delimiter != "\t" and not lines[0].startswith("{") and _is_table(complete_rows):
            columns = _guess_columns(complete_rows)
            # An ordinary log line can contain a comma.
            if "timestamp" in columns or columns[0] == "hostname" or lines[0].startswith('"'):
                return Layout(delimiter, columns, has_header=False)
    return None


def join_rows(lines: Sequence[bytes], layout: Layout) -> Iterator[tuple[int, bytes]]:
    """Yield each row on a single line, with the position of its first line. A quoted cell can span lines."""
    cell_start = f'{layout.delimiter}"'.encode()
    position = 0
    while position < len(lines):
        row, end = lines[position], position + 1
        if row.count(b'"') % 2 and (row.startswith(b'"') or cell_start in row):
            later = range(end, min(position + _LONGEST_ROW_LINES, len(lines)))
            end = next((closing + 1 for closing in later if lines[closing].count(b'"') % 2), end)
            row = b" ".join(lines[position:end])
        yield position, row
        position = end


def as_json(row: str, layout: Layout) -> str:
    """Convert a row to a JSON object. A line that doesn't fit the layout is returned unchanged."""
    cells = next(_rows([row], layout.delimiter), [])
    if len(cells) < len(layout.columns):
        return row
    last = len(layout.columns) - 1
    cells[last:] = [layout.delimiter.join(cells[last:])]  # Some tools don't quote the last column.
    return json.dumps(dict(zip(layout.columns, cells, strict=True)), separators=(",", ":"), ensure_ascii=False)


def _rows(lines: Iterable[str], delimiter: str) -> Iterator[list[str]]:
    with suppress(csv.Error):
        yield from filter(None, csv.reader((line.replace("\r", "") for line in lines), delimiter=delimiter))


def _is_header(row: Sequence[str], rows: Sequence[Sequence[str]]) -> bool:
    if not all(_COLUMN_NAME.fullmatch(cell.strip()) for cell in row) or any(map(has_level, row)):
        return False
    names = Record(dict.fromkeys(map(str.strip, row), "-"))
    return bool(names.key(MESSAGE_KEYS)) or (bool(rows) and len(rows[0]) == len(row) and _is_table(rows))


def _is_table(rows: Sequence[Sequence[str]]) -> bool:
    """Return whether the rows have one column of log lines, and only names and timestamps in the other columns."""
    if len({len(row) for row in rows}) != 1 or not any(has_level(cell) for row in rows for cell in row):
        return False
    columns = list(zip(*rows, strict=True))
    text_columns = [column for column in columns if any(" " in cell.strip() and not _is_time(cell) for cell in column)]
    # Some loggers put a comma before the milliseconds.
    return len(text_columns) == 1 and not re.match(r"\d{3} ", text_columns[0][0])


def _is_time(cell: str) -> bool:
    return bool(TIMESTAMP.fullmatch(cell.strip())) or (" " not in cell and parse_timestamp(cell) is not None)


def _named_columns(header: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the header's names. If it lacks a conventional name for a column, the cells decide."""
    columns = [name.strip() for name in header]
    complete_rows = [row for row in rows if len(row) == len(header)]
    names = Record(dict.fromkeys(columns, "-"))
    for position, name in enumerate(columns):
        # These are the exporter's columns. A logger's field with the same name would refer to a peer.
        if name == names.key(HOST_KEYS):
            columns[position] = "hostname"
    for position, guess in enumerate(_guess_columns(complete_rows) if complete_rows else ()):
        keys = {"message": MESSAGE_KEYS, "timestamp": TIME_KEYS}.get(guess)
        is_host = guess == "hostname" and re.search("host|node|server|pod|source|instance", columns[position].lower())
        if (keys and not names.key(keys)) or (is_host and not names.key(HOST_KEYS)):
            columns[position] = guess
    return columns


def _guess_columns(rows: Sequence[Sequence[str]]) -> list[str]:
    columns = list(zip(*rows, strict=True))
    names = [f"column{position}" for position in range(len(columns))]
    host_candidates = []
    for position, cells in enumerate(columns):
        if all(map(_is_time, cells)):
            names[position] = "timestamp"
        elif all(cell.isalpha() and cell.lower() in LEVELS for cell in cells):
            names[position] = "level"
        elif all(_NAME.fullmatch(cell.strip()) for cell in cells):
            host_candidates.append(position)
    if host_candidates:
        names[max(host_candidates, key=lambda position: len(set(columns[position])))] = "hostname"
    names[max(range(len(columns)), key=lambda position: "".join(columns[position]).count(" "))] = "message"
    return names

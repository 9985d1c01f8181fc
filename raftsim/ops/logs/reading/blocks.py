"""Split a file into blocks of records, with one record on each line whatever the file's format."""

import re
from collections.abc import Iterable, Iterator, Sequence
from io import BufferedReader
from itertools import chain, islice
from typing import IO, Final, NamedTuple, cast

from raftsim.base.input.expansion import ExpansionBudget
from raftsim.ops.logs.reading import csv_exports, json_documents
from raftsim.ops.logs.reading.csv_exports import Layout
from raftsim.ops.logs.reading.pasted_text import repair_line_breaks

BLOCK_BYTES: Final = 1 << 18
MAX_LINE_BYTES: Final = 1 << 14  # Longer lines are truncated.
_RECORDS_PER_BLOCK: Final = 1000
_PASTE_BYTES: Final = 1 << 16  # Only files up to this size are checked for misplaced line breaks.
_OPENING_FENCE: Final = re.compile(rb"\s*```\w*\r?(?=\n)")


class Block(NamedTuple):
    """Consecutive records. `numbers` has the line on which each record starts, and `lines` is how many were read."""

    data: bytes
    numbers: Sequence[int]
    lines: int
    layout: Layout | None = None

    def text(self, record: bytes) -> str:
        """Decode one of the records. A row of a CSV export becomes a JSON object."""
        text = record[:MAX_LINE_BYTES].decode(errors="replace")
        return csv_exports.as_json(text, self.layout) if self.layout else text


def read_blocks(stream: IO[bytes], budget: ExpansionBudget) -> Iterator[Block]:
    """Yield the records of a UTF-8 stream. A JSON document becomes JSON lines."""
    chunks = _chunks(stream)
    head = next(chunks, b"")
    if fence := _OPENING_FENCE.match(head):
        head = b"\n" * fence[0].count(b"\n") + head[fence.end() :]
    chunks = chain([head], chunks)
    sample = head[:_PASTE_BYTES].decode(errors="replace")
    if json_documents.is_document(sample):
        yield from _batches(json_documents.records(chunks, budget))
    elif layout := csv_exports.detect_layout(sample):
        yield from _row_blocks(chunks, layout)
    elif 0 < len(head) < _PASTE_BYTES:
        pasted = re.split(r"\r?\n" if "\n" in sample else "\r", sample.removesuffix("\n").removesuffix("\r"))
        numbers, records = zip(*repair_line_breaks(pasted), strict=True)
        yield Block("\n".join(records).encode(), numbers, len(pasted))
        next(islice(chunks, 1, None), None)  # This raises the error if the file is only short because a read failed.
    else:
        yield from _line_blocks(chunks)


def _chunks(stream: IO[bytes]) -> Iterator[bytes]:
    """Yield the stream's contents. If a read fails, the data before the failure is still yielded."""
    chunk = b""
    try:
        while data := cast("BufferedReader", stream).read1(BLOCK_BYTES):
            chunk += data.replace(b"\0", b"")  # Log rotation and power loss can leave a run of zeros.
            if len(chunk) >= BLOCK_BYTES:
                full, chunk = chunk, b""
                yield full
    except Exception:
        if chunk:
            yield chunk
        raise
    yield chunk


def _line_blocks(chunks: Iterable[bytes]) -> Iterator[Block]:
    number, unfinished = 1, b""
    for chunk in chunks:
        is_classic_mac = b"\n" not in chunk and b"\r" in chunk[:-1]
        data, separator, rest = (unfinished + (chunk.replace(b"\r", b"\n") if is_classic_mac else chunk)).rpartition(
            b"\n"
        )
        unfinished = rest[:MAX_LINE_BYTES]
        if separator:
            count = data.count(b"\n") + 1
            yield Block(data, range(number, number + count), count)
            number += count
    if unfinished:
        yield Block(unfinished, [number], 1)


def _row_blocks(chunks: Iterable[bytes], layout: Layout) -> Iterator[Block]:
    has_header = layout.has_header
    for block in _line_blocks(chunks):
        lines = block.data.split(b"\n")
        if has_header:
            header = next((position for position, line in enumerate(lines) if line.strip()), 0)
            lines[header], has_header = b"", False
        positions, rows = zip(*csv_exports.join_rows(lines, layout), strict=True)
        yield Block(b"\n".join(rows), [block.numbers[position] for position in positions], block.lines, layout)


def _batches(records: Iterator[tuple[int, str]]) -> Iterator[Block]:
    while batch := list(islice(records, _RECORDS_PER_BLOCK)):
        data = "\n".join(text[:MAX_LINE_BYTES] for _, text in batch).encode(errors="replace")
        yield Block(data, [number for number, _ in batch], len(batch))

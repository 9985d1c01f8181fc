"""Extract log records from JSON documents: arrays, pretty-printed objects, and the responses of log search APIs."""

import json
import re
from codecs import getincrementaldecoder
from collections.abc import Iterator, Mapping
from typing import Final

from raftsim.base.input.expansion import ExpansionBudget
from raftsim.base.input.nesting import check_json
from raftsim.ops.logs.reading.json_records import MESSAGE_KEYS, Record, flatten

MAX_VALUE_CHARS: Final = 1 << 22  # A larger value is searched for the objects inside it.
_DEEPEST_RECORD: Final = 8
_SCALARS_PER_LINE: Final = 8
_MOST_RETRIES: Final = 20  # After this many values that can't be decoded, the rest is read as text.

_DOCUMENT_START: Final = re.compile(r'\s*+(?:\[\s*+[{"]|\{[ \r]*+\n)')
_CONTAINER: Final = re.compile(r'" ?: ?\[ ?[\[{]')
_PUNCTUATION: Final = re.compile(r"[\s,\[\]}]*")
_RECORD_BOUNDARY: Final = re.compile(r'(?<=\}),? ?(?=\{")')
_DECODER: Final = json.JSONDecoder(strict=False)


def is_document(head: str) -> bool:
    """Return whether a file that starts with `head` is JSON, but doesn't have one record on each line."""
    if _DOCUMENT_START.match(head):
        return True
    first_line = head.lstrip().partition("\n")[0]
    container = _CONTAINER.search(first_line) if first_line.startswith("{") else None
    keys_before = first_line[: container.end()].lower() if container else ""
    return bool(container) and not any(f'"{key}"' in keys_before for key in MESSAGE_KEYS)


def records(chunks: Iterator[bytes], budget: ExpansionBudget) -> Iterator[tuple[int, str]]:
    """Yield each record on a single line, with the number of the line on which its top-level value starts."""
    buffer = _Buffer(chunks)
    retries = 0
    while retries < _MOST_RETRIES and buffer.skip_punctuation():
        try:
            value, end = _DECODER.raw_decode(buffer.text, buffer.position)
            # The value's end isn't known any earlier. The check makes the outcome independent of the stack's size.
            check_json(buffer.text[buffer.position : end].encode(errors="replace"))
            lines = list(_records_in(value, {}, 0))
        except ValueError, RecursionError:
            if len(buffer.text) - buffer.position < MAX_VALUE_CHARS and buffer.read_more():
                continue
            next_object = buffer.text.find("{", buffer.position + 1)
            if buffer.text[buffer.position] != "{" or next_object < 0:
                break
            retries += 1
            buffer.advance(next_object)
        else:
            yield from ((buffer.number, line) for line in lines)
            budget.spend_records(_search_cost(buffer.text[buffer.position : end]))
            buffer.advance(end)
    yield from buffer.remaining_lines()


def _search_cost(text: str) -> int:
    """Return how many lines take as long to read as a JSON value takes to search, even if it has no records."""
    return max(1, text.count("{") + text.count("["), text.count(",") // _SCALARS_PER_LINE)


def _records_in(value: object, labels: Mapping[str, str], depth: int) -> Iterator[str]:
    """Yield the records in a decoded value. `labels` describes the stream that they belong to."""
    if depth > _DEEPEST_RECORD:
        return
    match value:
        case str():
            yield json.dumps({**labels, "message": value})
        case [str(time), str(message), *_] if time.isdecimal():  # Loki
            yield json.dumps({**labels, "timestamp": time, "message": message})
        case list():
            for item in value:
                yield from _records_in(item, labels, depth + 1)
        case dict():
            own_fields = flatten({key: item for key, item in value.items() if not _has_list(item)})
            if Record(own_fields).message_key() or "MESSAGE" in value:
                yield json.dumps({**labels, **value}, separators=(",", ":"))
                return
            stream_labels = dict(list({**labels, **own_fields}.items())[:30])
            for item in filter(_has_list, value.values()):
                yield from _records_in(item, {key: label[:253] for key, label in stream_labels.items()}, depth + 1)


def _has_list(value: object) -> bool:
    """Return whether `value` is a list, or an object that wraps a list of possible records."""
    if isinstance(value, dict):
        return any(isinstance(item, list) and item and isinstance(item[0], dict | list) for item in value.values())
    return isinstance(value, list)


class _Buffer:
    """The unread text of a document. `number` is the line number at `position`."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self.text, self.position, self.number = "", 0, 1
        self._chunks = chunks
        self._decoder = getincrementaldecoder("utf-8")("replace")

    def read_more(self) -> bool:
        chunk = next(self._chunks, None)
        if chunk is not None:
            self.text, self.position = self.text[self.position :] + self._decoder.decode(chunk), 0
        return chunk is not None

    def advance(self, position: int) -> None:
        self.number += self.text.count("\n", self.position, position)
        self.position = position

    def skip_punctuation(self) -> bool:
        """Move to the start of the next value. Returns False at the end of the document."""
        while True:
            punctuation = _PUNCTUATION.match(self.text, self.position)
            self.advance(punctuation.end() if punctuation else self.position)
            if self.position < len(self.text):
                return True
            if not self.read_more():
                return False

    def remaining_lines(self) -> Iterator[tuple[int, str]]:
        """Yield the rest as text, split at line breaks and between objects."""
        while self.position < len(self.text) or self.read_more():
            end = self.text.find("\n", self.position)
            if end < 0 and len(self.text) - self.position < MAX_VALUE_CHARS and self.read_more():
                continue
            end = len(self.text) if end < 0 else end + 1
            for piece in _RECORD_BOUNDARY.split(self.text[self.position : end].rstrip()):
                yield self.number, piece
            self.advance(end)

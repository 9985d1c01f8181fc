"""Finds the pieces of a large JSON document, so that msgspec can decode one piece at a time.

msgspec holds the GIL until a document is decoded, so a thread wouldn't let the event loop run. Only the punctuation
between pieces is checked here.
"""

import re
from collections.abc import Iterator
from functools import reduce
from typing import Final

from raftsim.base.input.nesting import MAX_JSON_DEPTH, TooDeep
from raftsim.machine.base import Slices

PIECE_BYTES: Final = 16 << 10  # Decoding this much takes a few milliseconds at worst.

_PIECE_DEPTH: Final = 8  # A regular expression can't count brackets, so a deeper item is opened like a large one.
_TEXT: Final = rb'(?>(?:[^"\\]+|\\.)*)'
_NESTED: Final = reduce(
    lambda inner, _: rb'"%s"|[\[{](?>(?:[^"\[\]{}]+|%s)*)[\]}]' % (_TEXT, inner), range(_PIECE_DEPTH), b'"%s"' % _TEXT
)
_ITEM: Final = rb'(?=[ \t\r\n]*[^ \t\r\n,\]}])(?>(?:[^"\[\]{},]+|%s)*)(?=[,\]}])' % _NESTED
_ITEMS: Final = re.compile(rb"%s(?:,%s)*" % (_ITEM, _ITEM), re.DOTALL)
_INSIDE_STRING: Final = re.compile(_TEXT, re.DOTALL)
_LITERAL: Final = re.compile(rb"[\w.+-]*")
_SPACE: Final = re.compile(rb"[ \t\r\n]*")


class JsonCursor:
    """Moves forward through a document. Its methods raise ValueError if the punctuation is malformed."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._position = 0
        self._depth = 0

    def container(self) -> type | None:
        """Return `list` or `dict` if the next value is one."""
        return {b"[": list, b"{": dict}.get(self._peek())

    def pieces(self) -> Iterator[bytes | None]:
        """Pass the next array or object, and yield runs of its items as smaller documents of the same kind.

        For an item that's too large, this yields None. The caller must then pass the item, starting with any `key`.
        """
        opening = self._take(b"[", b"{")
        closing = b"]" if opening == b"[" else b"}"
        self._depth += 1
        if self._depth > MAX_JSON_DEPTH:
            raise TooDeep(MAX_JSON_DEPTH)
        separator = self._take(closing) if self._peek() == closing else b","
        while separator != closing:
            if items := _ITEMS.match(self._data, self._position, self._position + PIECE_BYTES):
                self._position = items.end()
            yield opening + items[0] + closing if items else None
            separator = self._take(b",", closing)
        self._depth -= 1

    def key(self) -> Slices[bytes]:
        """Pass the key of an object's item, and return its JSON."""
        if self._peek() != b'"':
            raise self._malformed()
        key = yield from self.value()
        self._take(b":")
        return key

    def value(self) -> Slices[bytes]:
        """Pass the next value, and return its JSON."""
        container = self.container()
        start = self._position
        if container is not None:
            for piece in self.pieces():
                if piece is None:
                    if container is dict:
                        yield from self.key()
                    yield from self.value()
                yield
        elif self._peek() == b'"':
            self._position += 1
            while self._pass(_INSIDE_STRING, self._position + PIECE_BYTES):
                yield
            self._take(b'"')
        elif not self._pass(_LITERAL, len(self._data)):
            raise self._malformed()
        return self._data[start : self._position]

    def require_end(self) -> None:
        self._take(b"")

    def _pass(self, pattern: re.Pattern[bytes], limit: int) -> bool:
        """Move past a match, and return whether it had any bytes."""
        match = pattern.match(self._data, self._position, limit)
        assert match is not None
        self._position = match.end()
        return match.end() > match.start()

    def _peek(self) -> bytes:
        self._pass(_SPACE, len(self._data))
        return self._data[self._position : self._position + 1]

    def _take(self, *expected: bytes) -> bytes:
        if (character := self._peek()) not in expected:
            raise self._malformed()
        self._position += len(character)
        return character

    def _malformed(self) -> ValueError:
        return ValueError(f"JSON is malformed (byte {self._position})")

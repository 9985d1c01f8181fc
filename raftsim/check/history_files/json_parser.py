"""Parse a JSON array of objects, or a series of objects such as JSON Lines."""

import json
import re
from typing import Any, Final

from raftsim.check.history_files import forms
from raftsim.check.history_files.forms import NIL, Form, Records, quoted
from raftsim.check.history_files.history import BadHistory

_SEPARATOR: Final = re.compile(r"[\s,]*+")
_TYPICAL_RECORD_BYTES: Final = 2048


def json_records(text: str) -> Records:
    """Yield each object. Raises BadHistory."""
    reader = _Reader(text)
    is_array = reader.skip("[")
    start_line = reader.line
    while not reader.is_at_end and not (is_array and reader.is_at("]")):
        yield reader.line, reader.record()
    if is_array and not reader.skip("]"):
        raise BadHistory(start_line, '"[" is never closed')
    if not reader.is_at_end:
        raise BadHistory(reader.line, "unexpected data after the end of the history")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    entries: dict[str, Any] = {}
    for key, value in pairs:
        if key in entries:
            raise ValueError(f"an object has the key {quoted(key):.40} twice")
        entries[key] = value
    return entries


_decode: Final = json.JSONDecoder(object_pairs_hook=_object).raw_decode


class _Reader:
    def __init__(self, text: str) -> None:
        self._text = text
        self._offset = self._values = 0
        self.line = 1
        self._advance(0)

    @property
    def is_at_end(self) -> bool:
        return self._offset == len(self._text)

    def is_at(self, character: str) -> bool:
        return self._text.startswith(character, self._offset)

    def skip(self, character: str) -> bool:
        """Skip `character` if it's next, and return whether it was."""
        if is_next := self.is_at(character):
            self._advance(1)
        return is_next

    def record(self) -> Form:
        try:
            document, length = self._decode_next()
        except json.JSONDecodeError as error:
            may_be_cut = error.msg.startswith("Unterminated") or error.pos > forms.MAX_RECORD_BYTES - len("false")
            if may_be_cut and len(error.doc) == forms.MAX_RECORD_BYTES:
                raise BadHistory(self.line, forms.TOO_LARGE) from None
            reason = error.msg.removesuffix(" at").removesuffix(" starting")
            raise BadHistory(self.line + error.lineno - 1, f"invalid JSON: {reason}") from None
        except ValueError as error:
            raise BadHistory(self.line, f"invalid JSON: {error!s:.80}") from None
        except RecursionError:
            raise BadHistory(self.line, forms.TOO_DEEP) from None
        form = self._form(document, 0)
        if self._values > forms.MAX_VALUES:
            raise BadHistory(self.line, forms.TOO_MANY_VALUES)
        self._advance(length)
        return form

    def _decode_next(self) -> tuple[Any, int]:
        """Decode from a slice of the text, which bounds the memory that one record can use."""
        size = _TYPICAL_RECORD_BYTES
        while True:
            try:
                return _decode(self._text[self._offset : self._offset + size])
            except json.JSONDecodeError:
                if size == forms.MAX_RECORD_BYTES:
                    raise
                size = min(size * 8, forms.MAX_RECORD_BYTES)

    def _form(self, value: Any, depth: int) -> Form:
        self._values += 1
        if isinstance(value, str):
            return quoted(value)
        if not isinstance(value, list | dict):
            return NIL if value is None else repr(value).lower()
        if depth >= forms.MAX_DEPTH:
            raise BadHistory(self.line, forms.TOO_DEEP)
        if isinstance(value, list):
            return [self._form(item, depth + 1) for item in value]
        self._values += len(value)
        return {quoted(key): self._form(item, depth + 1) for key, item in value.items()}

    def _advance(self, length: int) -> None:
        separator = _SEPARATOR.match(self._text, self._offset + length)
        assert separator is not None
        self.line += self._text.count("\n", self._offset, separator.end())
        self._offset = separator.end()

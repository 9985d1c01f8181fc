"""Converts dataclasses to flat tuples `(tag, field, ...)` and back, validating every received field.

A `Form` lists one dataclass's field validators in order, along with conversions for fields that aren't plain data. A
`Family` is a set of forms with distinct tags. Received data is always validated.

New fields can be appended to a form. Older servers ignore them, and messages from older servers get default values for
them. Only add a field if it's safe to ignore.
"""

import math
from collections.abc import Callable
from dataclasses import fields
from operator import attrgetter, call
from typing import Any, Final, NamedTuple, NoReturn

from raftsim.raft.errors import ProtocolViolation

MAX_NUMBER: Final = (1 << 63) - 1  # leaves room to increment a number and still send it


class Field(NamedTuple):
    read: Callable[[Any], Any]  # converts plain data to the record's value, or raises ProtocolViolation
    write: Callable[[Any], Any] | None = None  # converts to plain data, or None if no conversion is needed


class Form[T]:
    """The encoding of one dataclass under one tag.

    `later` holds defaults for the most recently added fields, which messages from older servers don't include.
    `unsent` names the last fields if they only matter on the server that sets them. They're decoded as their defaults.
    """

    def __init__(
        self, tag: int, type: type[T], *columns: Field, later: tuple[Any, ...] = (), unsent: tuple[str, ...] = ()
    ) -> None:
        self.tag = tag
        self.type = type
        names = tuple(field.name for field in fields(type) if field.name not in unsent)  # type: ignore[arg-type]
        assert len(names) == len(columns), type
        self.values = _getter(names)
        self.reads = tuple(column.read for column in columns)
        self.writes = [(index, column.write) for index, column in enumerate(columns, 1) if column.write]
        self.length = len(columns) + 1
        self.later = later

    def resize(self, plain: tuple[Any, ...]) -> tuple[Any, ...] | None:
        """Pad or truncate a tuple from another version to this version's length.

        Returns None if required fields are missing.
        """
        missing = self.length - len(plain)
        if missing > len(self.later):
            return None
        return plain[: self.length] if missing <= 0 else plain + self.later[-missing:]


class Family[T]:
    """A set of forms with distinct tags."""

    def __init__(self, description: str, *forms: Form[Any]) -> None:
        self._description = description
        self._by_tag = {form.tag: form for form in forms}
        self._by_type = {form.type: form for form in forms}
        assert len(self._by_tag) == len(self._by_type) == len(forms)

    def to_plain(self, record: T) -> tuple[Any, ...]:
        form = self._by_type[type(record)]
        plain = [form.tag, *form.values(record)]
        for index, write in form.writes:
            plain[index] = write(plain[index])
        return tuple(plain)

    def from_plain(self, plain: Any) -> T:
        """Decode a record. Raises ProtocolViolation if `plain` doesn't match any of the forms."""
        if type(plain) is not tuple or not plain or type(plain[0]) is not int:
            refuse(self._description)
        form = self._by_tag.get(plain[0])
        if form is not None and len(plain) != form.length:
            plain = form.resize(plain)
        if form is None or plain is None:
            refuse(self._description)
        record: T = form.type(*map(call, form.reads, plain[1:]))
        return record


def _getter(names: tuple[str, ...]) -> Callable[[Any], tuple[Any, ...]]:
    """Return a function that gets these attributes as a tuple. It runs for every message, so it needs to be fast."""
    if len(names) > 1:
        return attrgetter(*names)
    return lambda record: tuple(getattr(record, name) for name in names)  # attrgetter wouldn't return a tuple


def refuse(description: str) -> NoReturn:
    raise ProtocolViolation(f"expected {description}")


def _number(value: Any) -> int:
    if type(value) is int and 0 <= value <= MAX_NUMBER:
        return value
    refuse("a non-negative 64-bit integer")


def _seconds(value: Any) -> float:
    if type(value) is float and 0 <= value < math.inf:
        return value
    refuse("a number of seconds")


def _of_type(expected_type: type, description: str) -> Field:
    return Field(lambda value: value if type(value) is expected_type else refuse(description))


def optional(field: Field) -> Field:
    """Return a field that also accepts None."""

    def unless_none(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
        return lambda value: None if value is None else convert(value)

    return Field(unless_none(field.read), field.write and unless_none(field.write))


def one_of(description: str, *choices: str) -> Field:
    return Field(lambda value: value if type(value) is str and value in choices else refuse(description))


def rows_of(item: Field, limit: int, too_many: str) -> Field:
    """Return a field for a tuple of at most `limit` items. `too_many` is the error message for a longer tuple."""

    def read(value: Any) -> tuple[Any, ...]:
        if len(ROW.read(value)) > limit:
            raise ProtocolViolation(too_many)
        return tuple(map(item.read, value))

    write = item.write
    if write is None:
        return Field(read)
    return Field(read, lambda items: tuple(map(write, items)))


def _id(value: Any) -> str:
    if type(value) is str and value:
        return value
    refuse("an ID")


NUMBER: Final = Field(_number)
OPTIONAL_NUMBER: Final = optional(NUMBER)
SECONDS: Final = Field(_seconds, float)
FLAG: Final = _of_type(bool, "a boolean")
ID: Final = Field(_id)
TEXT: Final = _of_type(str, "a string")
OPTIONAL_TEXT: Final = optional(TEXT)
DATA: Final = _of_type(bytes, "bytes")
ROW: Final = _of_type(tuple, "a list of values")
PLAIN: Final = Field(lambda value: value)  # accepts anything that `unpack` returns

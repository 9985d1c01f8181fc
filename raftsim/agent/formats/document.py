"""The parsed form of a configuration file, and the error for a file that can't be parsed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

MAX_DEPTH: Final = 20


@dataclass(frozen=True, slots=True)
class Document:
    """`values` are nested as in the file. `lines` has the line of a dotted key, from 1; not every format knows all of
    them."""

    values: Mapping[str, Any]
    lines: Mapping[str, int]

    def line_of(self, key: str) -> int | None:
        """The line of `key`, or of the nearest block around it."""
        while key and key not in self.lines:
            key = key.rpartition(".")[0]
        return self.lines.get(key)


class Unreadable(ValueError):
    """The text cannot be parsed; `line` and `column` are the place, from 1, if it is known."""

    def __init__(self, text: str, line: int | None = None, column: int = 1) -> None:
        super().__init__(text)
        self.line = line
        self.column = column


def joined(prefix: str, name: str) -> str:
    """The dotted key of `name` in the block `prefix`; "" is the top level."""
    return f"{prefix}.{name}" if prefix else name

"""The parsed form of a configuration file, and the error for a file that can't be parsed."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

MAX_FILE_BYTES: Final = 1 << 20
MAX_DEPTH: Final = 20
MAX_KEY_CHARS: Final = 1024  # A block's name is copied into the dotted key of everything inside it.


@dataclass(frozen=True, slots=True)
class Document:
    """A parsed configuration file.

    `values` is nested the same way as the file. `lines` maps dotted keys to 1-based line numbers, though some formats
    can't provide a line for every key. `is_json` means that a None value was an explicit `null`, not a forgotten value.
    """

    values: Mapping[str, Any]
    lines: Mapping[str, int]
    is_json: bool = False

    def line_of(self, key: str) -> int | None:
        """Return the line number of `key`, falling back to its nearest enclosing block."""
        while key and key not in self.lines:
            key = key.rpartition(".")[0]
        return self.lines.get(key)


class Unreadable(ValueError):
    """The text can't be parsed. `line` and `column` give the 1-based position of the error, if known."""

    def __init__(self, text: str, line: int | None = None, column: int = 1) -> None:
        super().__init__(text)
        self.line = line
        self.column = column


def joined(prefix: str, name: str) -> str:
    """Return the dotted key for `name` in the block `prefix`, which is "" at the top level.

    Raises Unreadable if the key is too long.
    """
    key = f"{prefix}.{name}" if prefix else name
    if len(key) > MAX_KEY_CHARS:
        raise Unreadable(f"the key that starts with {key[:40]!r} is longer than {MAX_KEY_CHARS:,} characters")
    return key

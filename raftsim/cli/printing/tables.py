"""Prints tables, key-value blocks, JSON, and hints."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from typing import Any, TextIO


def columnize(rows: Sequence[Sequence[str]], *, glue: str = "  ", empty: str = "") -> str:
    """The rows as a table: cells trimmed, columns as wide as their widest cell, the last cell of a row unpadded.

    Control characters of a cell are shown as in `\\x1b` and `\\n`.
    """
    table = [[escaped(cell.strip(" ")) or empty for cell in row] for row in rows]
    columns = max((len(row) for row in table), default=0)
    widths = [max(len(row[i]) for row in table if i < len(row)) for i in range(columns)]
    lines = []
    for row in table:
        padded = [cell.ljust(width) for cell, width in zip(row[:-1], widths, strict=False)]
        lines.append(glue.join([*padded, *row[-1:]]))
    return "\n".join(lines)


def escaped(text: str, *, keep: str = "") -> str:
    r"""`text` with `\x1b` or `\n` in place of control characters, so that names of others cannot control the terminal.

    The characters in `keep` stay as they are.
    """
    if text.isprintable():
        return text
    return "".join(
        char if char.isprintable() or char in keep else char.encode("unicode_escape").decode() for char in text
    )


def format_list(rows: Sequence[Sequence[str]]) -> str:
    """A table in which an empty cell reads `<none>`."""
    return columnize(rows, empty="<none>")


def format_kv(rows: Sequence[tuple[str, str]]) -> str:
    """A block of `key = value` lines."""
    return columnize(rows, glue=" = ", empty="<none>")


def fields(document: Mapping[str, Any], *titles: str) -> list[tuple[str, str]]:
    """Each title with the value of its field, as Go prints it. The field of `Create Index` is `CreateIndex`."""
    values = ((title, document.get(title.replace(" ", ""))) for title in titles)
    return [(title, "" if value is None else go_text(value)) for title, value in values]


def go_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def show_json(document: Any, indent: int = 4) -> None:
    """Print a document as JSON. Nomad's commands indent most documents by four spaces."""
    import json

    print(json.dumps(document, indent=indent, ensure_ascii=False))


def show_hint(text: str) -> None:
    """Print a hint if stderr is a terminal. NOMAD_CLI_SHOW_HINTS=0 turns hints off."""
    if is_terminal(sys.stderr) and os.environ.get("NOMAD_CLI_SHOW_HINTS") not in {"0", "f", "false", "False", "FALSE"}:
        print(f"Hint: {text}", file=sys.stderr)


def is_terminal(stream: TextIO | None) -> bool:
    """Whether `stream` is a terminal. Python has None for a closed standard stream."""
    return stream is not None and stream.isatty()

"""Prints tables, key-value blocks, JSON, and hints."""

import json
import os
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from raftsim.cli.printing.results import with_commands
from raftsim.cli.printing.terminal import Style, is_terminal, styled


def columnize(rows: Sequence[Sequence[str]], *, glue: str = "  ", empty: str = "") -> str:
    """Format the rows as a table.

    Cells are trimmed, each column is as wide as its widest cell, and the last cell in a row isn't padded. Control
    characters are shown as escapes, such as `\\x1b` and `\\n`.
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
    r"""Replace control characters with escapes such as `\x1b` and `\n`, except for those in `keep`.

    Use this to keep a value on one line, or to measure its width. The output streams protect the terminal either way.
    """
    if text.isprintable():
        return text
    return "".join(
        char if char.isprintable() or char in keep else char.encode("unicode_escape").decode() for char in text
    )


def format_list(rows: Sequence[Sequence[str]]) -> str:
    """Format a table, showing empty cells as `<none>`."""
    return columnize(rows, empty="<none>")


def format_kv(rows: Sequence[tuple[str, str]]) -> str:
    """Format a block of `key = value` lines."""
    return columnize(rows, glue=" = ", empty="<none>")


def fields(document: Mapping[str, Any], *titles: str) -> list[tuple[str, str]]:
    """Pair each title with its field's value, formatted as Go would print it.

    A field's name is its title without spaces, so `Create Index` refers to `CreateIndex`.
    """
    values = ((title, document.get(title.replace(" ", ""))) for title in titles)
    return [(title, "" if value is None else go_text(value)) for title, value in values]


def go_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def show_json(document: Any, indent: int = 4) -> None:
    """Print a document as JSON. The default indent of four spaces matches most of Nomad's commands."""
    print(json.dumps(document, indent=indent, ensure_ascii=False))


def show_hint(text: str, *, even_if_piped: bool = False) -> None:
    """Print a hint if stderr is a terminal, unless hints are disabled with NOMAD_CLI_SHOW_HINTS=0.

    Put each suggested command on its own line, indented by four spaces.
    """
    is_disabled = os.environ.get("NOMAD_CLI_SHOW_HINTS") in {"0", "f", "false", "False", "FALSE"}
    if (even_if_piped or is_terminal(sys.stderr)) and not is_disabled:
        print(with_commands(f"{styled('Hint:', Style.BOLD, sys.stderr)} {text}", sys.stderr), file=sys.stderr)

"""Prints answers as tables, key-value blocks, JSON or through a template, and hints on a terminal."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any, Final, TextIO

import click

from raftsim.base.errors import Failure, failing
from raftsim.cli.arguments.go_style_options import F, option


def columnize(rows: Sequence[Sequence[str]], *, glue: str = "  ", empty: str = "") -> str:
    """The rows as a table: cells trimmed, columns as wide as their widest cell, the last cell of a row unpadded.

    Control characters of a cell are shown as in `\\x1b` and `\\n`.
    """
    table = [[escaped(cell.strip(" ")) or empty for cell in row] for row in rows]
    columns = max((len(row) for row in table), default=0)
    widths = [max(len(row[i]) for row in table if i < len(row)) for i in range(columns)]
    return "\n".join(
        glue.join([*(f"{cell:<{width}}" for cell, width in zip(row[:-1], widths, strict=False)), *row[-1:]])
        for row in table
    )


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


# Shows the progress of a long command in one line on the terminal, and erases the line at the end.

_ERASE: Final = "\r\x1b[K"
_EVERY_S: Final = 0.1


class Progress(AbstractContextManager["Progress"]):
    """Writes to stderr, and only if that is a terminal."""

    def __init__(self) -> None:
        self._shows = is_terminal(sys.stderr)
        self._next = 0.0

    def __exit__(self, *_: object) -> None:
        if self._shows:
            print(_ERASE, end="", file=sys.stderr, flush=True)

    def hint(self, text: str) -> None:
        """Print a hint, which stays. See `show_hint`."""
        if self._shows:
            print(_ERASE, end="", file=sys.stderr)
        show_hint(text)

    def show(self, text: str) -> None:
        now = time.monotonic()
        if self._shows and now >= self._next:
            self._next = now + _EVERY_S
            print(_ERASE + text, end="", file=sys.stderr, flush=True)


# The options `-json` and `-t`: print an answer as JSON or through a template, in place of a table.

TEMPLATE_HELP = "Output the same through a template, in the language of Go's text/template."


@dataclass(frozen=True, slots=True)
class Form:
    """The output format for a script: `template` filled with the answer, or JSON if `template` is empty."""

    template: str = ""

    def show(self, document: Any) -> None:
        """Print `document`. Raises Failure for a template that is malformed or does not fit the document."""
        if not self.template:
            show_json(document)
            return
        from raftsim.cli.printing.go_template import TemplateError, render
        from raftsim.cli.printing.go_template_functions import with_structs

        with failing(TemplateError, "Error formatting the data"):
            print(render(self.template, with_structs(document)))


def show_answer(document: Any, form: Form | None, text: str) -> None:
    """Print the document in `form`, or without one the text for people."""
    if form:
        form.show(document)
    else:
        print(text)


def show_list(
    entries: list[dict[str, Any]],
    form: Form | None,
    none: str,
    titles: Sequence[str],
    cells: Callable[[dict[str, Any]], Iterable[object]] | None = None,
) -> None:
    """Print the entries in `form`, or as a table. `none`: the text for an empty one.

    `cells` returns the row of an entry; by default it has the fields with the names in `titles`.
    """
    rows = [cells(entry) if cells else [entry.get(title, "") for title in titles] for entry in entries]
    show_answer(entries, form, format_list([titles, *([str(cell) for cell in row] for row in rows)]) if rows else none)


def form_of(template: str | None, *, as_json: bool) -> Form | None:
    """The format that `-t` and `-json` select, None without either. Raises Failure for both at once."""
    if template is None:
        return Form() if as_json else None
    if as_json:
        raise Failure("Error formatting the data: -json and -t cannot both be given")
    if not template:
        raise Failure("Error formatting the data: the template of -t is empty")
    return Form(template)


def document_options(about: str) -> Callable[[F], F]:
    """Add `-json`, whose help is `about`, and `-t`. The command gets one parameter `form`, None without either."""

    def decide(ctx: click.Context, _: click.Parameter, template: str | None) -> Form | None:
        return form_of(template, as_json=ctx.params.pop("as_json"))

    def decorate(function: F) -> F:
        templated = option("t", dest="form", value="<template>", callback=decide, help=TEMPLATE_HELP)
        return option("json", dest="as_json", is_eager=True, help=about)(templated(function))

    return decorate

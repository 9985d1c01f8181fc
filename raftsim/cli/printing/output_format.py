"""Prints a response in the format that the user selected: text, JSON, or a Go template."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from raftsim.base.errors import failing
from raftsim.cli.printing.go_structs import with_structs
from raftsim.cli.printing.go_template import TemplateError, render
from raftsim.cli.printing.tables import format_list, show_json
from raftsim.cli.printing.terminal import data_output


@dataclass(frozen=True, slots=True)
class OutputFormat:
    """An output format for scripts: a Go template, or JSON if `template` is empty."""

    template: str = ""

    def show(self, document: Any) -> None:
        """Print `document`, or raise Failure if the template is malformed or doesn't match it."""
        if not self.template:
            show_json(document)
            return
        with failing(TemplateError, "Error formatting the data"):
            print(render(self.template, with_structs(document)), file=data_output())


def show_response(document: Any, form: OutputFormat | None, text: str) -> None:
    """Print `document` in the format `form`, or print the human-readable `text` if `form` is None."""
    if form:
        form.show(document)
    else:
        print(text)


def show_list(
    entries: list[dict[str, Any]],
    form: OutputFormat | None,
    empty_text: str,
    titles: Sequence[str],
    cells: Callable[[dict[str, Any]], Iterable[object]] | None = None,
) -> None:
    """Print the entries in the format `form`, or as a table if `form` is None.

    `empty_text` is printed instead of an empty table. `cells` returns the row for an entry. By default, the row
    consists of the fields named in `titles`.
    """
    rows = []
    for entry in entries:
        values = cells(entry) if cells else [entry.get(title, "") for title in titles]
        rows.append([str(value) for value in values])
    show_response(entries, form, format_list([titles, *rows]) if rows else empty_text)

"""Formats the comparison of a sweep's runs by the values in `-set` or `vary`."""

from collections.abc import Sequence
from typing import Final

from raftsim.base.quoting import escaped
from raftsim.cli.printing.fitted_table import fitted_table
from raftsim.cli.printing.results import INDENT, suggestion
from raftsim.cli.printing.tables import columnize
from raftsim.cli.printing.terminal import terminal_width, wrapped
from raftsim.report import breakdown_text as words
from raftsim.report.sweep_result import COMMIT_LATENCY, NO_LEADER, WRITE_STALL, Breakdown

_HEADINGS: Final = {NO_LEADER: "Outage", WRITE_STALL: "Stall", COMMIT_LATENCY: "Commit"}
_STATISTICS: Final[dict[words.Statistic, str]] = {"median_s": "median", "p99_s": "p99", "worst_s": "worst"}


def breakdown_lines(breakdown: Breakdown, settings: Sequence[str] = ()) -> list[str]:
    """Return the table, what it can't show, and the commands that replay its worst runs.

    A table that's too wide for the terminal is split in two, so that its rows can still be compared.
    """
    columns = [
        (name, key)
        for name in words.measured(breakdown)
        for key in _STATISTICS
        if name != COMMIT_LATENCY or key == "median_s"
    ]
    tables = [_cells(breakdown, columns, failures=True)]
    width = terminal_width()
    if width is not None and max(map(len, columnize(tables[0]).split("\n"))) > width and columns[len(_STATISTICS) :]:
        first, rest = columns[: len(_STATISTICS)], columns[len(_STATISTICS) :]
        tables = [_cells(breakdown, first, failures=True), _cells(breakdown, rest, failures=False)]
    lines = [wrapped(f"{words.heading(breakdown, settings)}:")]
    for table in tables:
        lines += [*map(str.rstrip, fitted_table(table[2:], headings=table[:2]).split("\n")), ""]
    if notes := list(words.notes(breakdown)):
        lines += [*map(wrapped, notes), ""]
    lines += [wrapped(words.conclusion(breakdown, name), hanging=INDENT) for name in words.tested(breakdown)]
    return [*lines, "", *(suggestion(text, command) for text, command in words.replays(breakdown)), ""]


def _cells(breakdown: Breakdown, columns: Sequence[tuple[str, words.Statistic]], *, failures: bool) -> list[list[str]]:
    """Return two rows of headings, followed by the breakdown's rows."""
    table = [
        ["", *("" for _ in breakdown["keys"]), *(_HEADINGS[name] for name, _ in columns), ""],
        ["#", *map(escaped, breakdown["keys"]), *(_STATISTICS[key] for _, key in columns), "Failed"],
    ]
    for number, row in enumerate(breakdown["rows"], 1):
        figures = (words.statistic(row["figures"][name], key) for name, key in columns)
        table.append([str(number), *row["values"], *figures, f"{row['not_passed']}/{row['seeds']}"])
    return table if failures else [row[:-1] for row in table]

"""Formats the comparison of a sweep's runs by the values in `-set` or `vary`."""

from collections.abc import Sequence
from typing import Final

from raftsim.base.quoting import escaped
from raftsim.cli.printing.fitted_table import fitted_table
from raftsim.cli.printing.results import INDENT, suggestion
from raftsim.cli.printing.terminal import wrapped
from raftsim.report import breakdown_text as words
from raftsim.report.sweep_result import COMMIT_LATENCY, NO_LEADER, WRITE_STALL, Breakdown

_HEADINGS: Final = {NO_LEADER: "Outage", WRITE_STALL: "Stall", COMMIT_LATENCY: "Commit"}
_STATISTICS: Final[dict[words.Statistic, str]] = {"median_s": "median", "p99_s": "p99", "worst_s": "worst"}


def breakdown_lines(breakdown: Breakdown, settings: Sequence[str] = ()) -> list[str]:
    """Return the table, what it can't show, and the commands that replay its worst runs."""
    columns = [
        (name, key)
        for name in words.measured(breakdown)
        for key in _STATISTICS
        if name != COMMIT_LATENCY or key == "median_s"
    ]
    headings = [
        ["", *("" for _ in breakdown["keys"]), *(_HEADINGS[name] for name, _ in columns), ""],
        ["#", *map(escaped, breakdown["keys"]), *(_STATISTICS[key] for _, key in columns), "Failed"],
    ]
    cells = [[words.statistic(row["figures"][name], key) for name, key in columns] for row in breakdown["rows"]]
    rows = [
        [str(number), *row["values"], *cells[number - 1], f"{row['not_passed']}/{row['seeds']}"]
        for number, row in enumerate(breakdown["rows"], 1)
    ]
    table = fitted_table(rows, headings=headings)
    lines = [wrapped(f"{words.heading(breakdown, settings)}:"), *map(str.rstrip, table.split("\n")), ""]
    if notes := list(words.notes(breakdown)):
        lines += [*map(wrapped, notes), ""]
    lines += [wrapped(words.conclusion(breakdown, name), hanging=INDENT) for name in words.tested(breakdown)]
    return [*lines, "", *(suggestion(text, command) for text, command in words.replays(breakdown)), ""]

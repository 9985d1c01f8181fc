"""Building blocks shared by report sections: tables, scrollable containers, legends, and timestamped lines."""

from collections.abc import Iterable
from typing import Final

from raftsim.report.formatting import clock
from raftsim.report.html import Child, Html, tag
from raftsim.report.report_model import OutputLine

MAX_ROWS: Final = 500  # row count above which a table is truncated
MAX_OPEN: Final = 15  # row count above which a table is collapsed


def table(caption: str, headers: Iterable[str], rows: Iterable[Iterable[Child]], *, fold: bool = True) -> Html:
    """Render a table, using the first cell of each row as its header. Wide tables scroll horizontally."""
    cells = [tuple(row) for row in rows]
    if len(cells) > MAX_ROWS:
        caption += f" (first {MAX_ROWS} of {len(cells):,})"
    shown = cells[:MAX_ROWS]
    body = [tag("tr", tag("th", row[0], scope="row"), *(tag("td", cell) for cell in row[1:])) for row in shown]
    head = tag("thead", tag("tr", *(tag("th", head, scope="col") for head in headers)))
    element = tag("table", tag("caption", caption), head, tag("tbody", *body))
    scrollable = scroll(element, caption)
    if fold and len(shown) > MAX_OPEN:
        return tag("details", tag("summary", f"{caption} ({len(cells):,} rows)"), scrollable)
    return scrollable


def scroll(content: Html, label: str) -> Html:
    """Wrap wide content in a keyboard-accessible scrolling container, so that the report doesn't scroll sideways."""
    return tag("div", content, class_="scroll", tabindex="0", role="group", aria_label=label)


def legend(kinds: Iterable[tuple[str, str]]) -> Html:
    """Render a color legend."""
    return tag("ul", *(tag("li", label, class_=f"key {kind}") for kind, label in kinds), class_="legend")


def timed_line(line: OutputLine) -> Html:
    """Render one line of a step's output."""
    if line.wrong:
        return tag("li", f"\N{MULTIPLICATION X} {line.text}", class_="wrong")
    return tag("li", tag("span", clock(line.time_s), class_="when"), " ", line.text)

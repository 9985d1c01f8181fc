"""Formats a table so that it fits the terminal. A piped table has one line per row, however wide that is."""

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Final, NamedTuple

from raftsim.cli.printing.tables import columnize, escaped
from raftsim.cli.printing.terminal import Style, styled, terminal_width
from raftsim.cli.printing.word_wrap import longest_word, visible_width, wrap_line

_GAP: Final = 2
_MIN_WRAPPED_WIDTH: Final = 14  # a sentence in a narrower column is too hard to read

_Grid = list[list[str]]


class Cell(NamedTuple):
    """A cell with a color."""

    text: str
    style: Style | None


Row = Sequence[str | Cell]


def fitted_table(
    rows: Sequence[Row],
    *,
    headings: Sequence[Sequence[str]] = (),
    empty: str = "",
    captions: bool = False,
    optional: Sequence[str] = (),
) -> str:
    """Format the rows below any rows of `headings`. Control characters in the cells are escaped.

    If the terminal is too narrow, the columns with the `optional` headings are omitted in that order. See `table_lines`
    for what happens after that.
    """
    width = terminal_width()
    if width is None:
        texts = [[cell.text if isinstance(cell, Cell) else cell for cell in row] for row in rows]
        return columnize([*headings, *texts], empty=empty)
    grid = [[_display_text(cell) or empty for cell in row] for row in rows]
    titles = [list(row) for row in headings]
    for title in optional:
        if _fitting_widths(titles, grid, width, gap=1) is None:
            column = titles[-1].index(title)
            for row in (*titles, *grid):
                del row[column]
    return "\n".join(table_lines(titles, grid, width, captions=captions))


def described_list(rows: Sequence[Row]) -> str:
    """Format an indented table without headings, such as a list of names and their descriptions."""
    return "\n".join(line.rstrip() for line in fitted_table([("", *row) for row in rows]).split("\n"))


def table_lines(headings: _Grid, rows: _Grid, width: int, *, captions: bool = False, ruled: bool = False) -> list[str]:
    """Lay out cells, which can be styled, in `width` columns.

    Long cells are wrapped. If that isn't enough, each row becomes a list of fields. With `captions`, the last cell
    moves below its row instead of being wrapped. With `ruled`, the headings are underlined.
    """
    columns = max(map(len, [*headings, *rows]), default=0)
    headings, rows = ([row + [""] * (columns - len(row)) for row in grid] for grid in (headings, rows))
    if captions and sum(_natural_widths([*headings, *rows])) + _GAP * (columns - 1) > width:
        return _captioned_lines(headings, rows, width)
    heading_lines, *blocks = _row_blocks(headings, rows, width)
    row_lines = [line for block in blocks for line in block]
    if ruled and heading_lines:
        heading_lines.append(styled("-" * max(map(visible_width, heading_lines + row_lines)), Style.DIM))
    return heading_lines + row_lines


def _display_text(cell: str | Cell) -> str:
    text, style = cell if isinstance(cell, Cell) else (cell, None)
    safe_text = escaped(text.strip(" "))
    return styled(safe_text, style) if style else safe_text


def _captioned_lines(headings: _Grid, rows: _Grid, width: int) -> list[str]:
    lines, *blocks = _row_blocks([row[:-1] for row in headings], [row[:-1] for row in rows], width)
    for block, row in zip(blocks, rows, strict=True):
        lines += [*block, *wrap_line(f"  {styled(row[-1], Style.DIM)}", width)]
    return lines


def _row_blocks(headings: _Grid, rows: _Grid, width: int) -> list[list[str]]:
    """Return the lines of the headings, followed by the lines of each row."""
    for gap in (_GAP, 1):
        if widths := _fitting_widths(headings, rows, width, gap):
            bold_headings = [[styled(title, Style.BOLD) for title in row] for row in headings]
            heading_lines = [line for row in bold_headings for line in _row_lines(row, widths, gap)]
            return [heading_lines, *(list(_row_lines(row, widths, gap)) for row in rows)]
    titles = [" ".join(filter(None, column)) for column in zip(*headings, strict=True)]
    return [[], *(list(_field_lines(titles, row, width)) for row in rows)]


def _natural_widths(grid: _Grid) -> list[int]:
    return [max(map(visible_width, column)) for column in zip(*grid, strict=True)]


def _fitting_widths(headings: _Grid, rows: _Grid, width: int, gap: int) -> list[int] | None:
    """Narrow the widest columns until the table fits. Return None if it can't."""
    widths = _natural_widths([*headings, *rows])
    room = width - gap * (len(widths) - 1)
    word_widths = [max(map(longest_word, column)) for column in zip(*headings, *rows, strict=True)]
    floors = [
        max(word_width, min(cell_width // 2, _MIN_WRAPPED_WIDTH))
        for word_width, cell_width in zip_longest(word_widths, _natural_widths(rows), fillvalue=0)
    ]
    if sum(floors) > room:
        return None
    while sum(widths) > room:
        shrinkable = [column for column, floor in enumerate(floors) if widths[column] > floor]
        widths[max(shrinkable, key=widths.__getitem__)] -= 1
    return widths


def _row_lines(row: list[str], widths: list[int], gap: int) -> Iterator[str]:
    cells = [wrap_line(cell, width, "") for cell, width in zip(row, widths, strict=True)]
    for parts in zip_longest(*cells, fillvalue=""):
        padded = (part + " " * (width - visible_width(part)) for part, width in zip(parts, widths, strict=True))
        yield (" " * gap).join(padded).rstrip()


def _field_lines(titles: list[str], row: list[str], width: int) -> Iterator[str]:
    """Yield the row's first cell, and then the others below it, each with its column's title."""
    fields = [(title, cell) for title, cell in zip_longest(titles, row, fillvalue="") if cell]
    for number, (title, cell) in enumerate(fields):
        if number == 0:
            yield from wrap_line(styled(cell, Style.BOLD), width)
        else:
            yield from wrap_line(f"  {styled(f'{title}:', Style.DIM)} {cell}" if title else f"  {cell}", width, "    ")

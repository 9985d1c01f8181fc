"""Draws the screens of a terminal as a looping SVG animation.

The animation uses only CSS, because GitHub doesn't run scripts in images. Each piece of a row is stored once, along
with the times when it's visible, which keeps the file small.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from html import escape
from itertools import groupby
from typing import NamedTuple

from pyte.screens import Char

CELL_WIDTH = 9
CELL_HEIGHT = 20
MARGIN = 16
TITLE_HEIGHT = 30
FONTS = "ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace"
DARK = {
    "background": "#0d1117",
    "default": "#e6edf3",
    "red": "#ff7b72",
    "green": "#3fb950",
    "brown": "#d29922",  # pyte's name for yellow
    "magenta": "#bc8cff",
    "cyan": "#39c5cf",
}
# Fonts leave gaps between box-drawing characters, so these are drawn as paths from the center of their cell.
BORDERS = {
    "│": "m0 -10v20",
    "╭": "m0 10v-5.5q0 -4.5 4.5 -4.5",
    "╮": "m0 10v-5.5q0 -4.5 -4.5 -4.5",
    "╰": "m0 -10v5.5q0 4.5 4.5 4.5",
    "╯": "m0 -10v5.5q0 4.5 -4.5 4.5",
}
# A border, a symbol whose width depends on the font, or words that are separated by single spaces.
PIECE = re.compile(r"─+|[^\x00-\x7f]|[!-~]+(?: [!-~]+)*")


class Shot(NamedTuple):
    """The screen from `start_s` until the next shot. `caption` appears in the title bar."""

    start_s: float
    cells: Sequence[Sequence[Char]]
    caption: str = ""


def animation(shots: Sequence[Shot], duration_s: float, title: str, colors: Mapping[str, str] = DARK) -> str:
    """Return the SVG. A viewer that doesn't animate shows the last shot."""
    width = len(shots[0].cells[0]) * CELL_WIDTH + 2 * MARGIN
    height = len(shots[0].cells) * CELL_HEIGHT + TITLE_HEIGHT + MARGIN
    size = f'width="{width}" height="{height}"'
    visible_in: dict[str, list[int]] = defaultdict(list)
    for number, shot in enumerate(shots):
        for element in (*_elements(shot.cells), *_caption(shot.caption, width)):
            visible_in[element].append(number)
    layers: dict[tuple[int, ...], list[str]] = defaultdict(list)
    for element, numbers in visible_in.items():
        layers[tuple(numbers)].append(element)
    rules = [_timing(f"l{index}", numbers, shots, duration_s) for index, numbers in enumerate(layers)]
    groups = [f'<g id="l{index}">{"".join(elements)}</g>' for index, elements in enumerate(layers.values())]
    buttons = [f'<circle cx="{MARGIN + 6 + 20 * number}" cy="15" r="5.5" class="default dim"/>' for number in range(3)]
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {width} {height}">',
            f"<title>{escape(title)}</title>",
            "<style>",
            *_base_rules(colors),
            *filter(None, rules),
            "@media (prefers-reduced-motion){g{animation:none!important}}",
            "</style>",
            f'<rect {size} rx="8" class="background"/>',
            *buttons,
            *groups,
            "</svg>\n",
        ]
    )


def _base_rules(colors: Mapping[str, str]) -> Iterator[str]:
    yield f"text{{font-family:{FONTS};font-size:15px}}"
    yield "svg path[class]{fill:none;stroke:currentColor}"
    yield ".bold{font-weight:700}.dim{opacity:.6}.underline{text-decoration:underline}.center{text-anchor:middle}"
    yield "".join(f".{name}{{fill:{value};color:{value}}}" for name, value in colors.items())


def _timing(name: str, numbers: Sequence[int], shots: Sequence[Shot], duration_s: float) -> str:
    """Return the CSS that shows a layer only during the shots with these numbers."""
    if len(numbers) == len(shots):
        return ""
    keyframes = []
    for is_visible, run in groupby(range(len(shots)), numbers.__contains__):
        keyframes.append(f"{100 * shots[next(run)].start_s / duration_s:.2f}%{{opacity:{is_visible:d}}}")
    at_rest = len(shots) - 1 in numbers
    rule = f"#{name}{{opacity:{at_rest:d};animation:{name} {duration_s:.1f}s step-end infinite}}"
    return f"{rule}@keyframes {name}{{{''.join(keyframes)}}}"


def _caption(caption: str, width: int) -> Iterator[str]:
    if caption:
        yield f'<text x="{width // 2}" y="20" class="default bold center">{escape(caption)}</text>'


def _elements(cells: Sequence[Sequence[Char]]) -> Iterator[str]:
    for row_number, row in enumerate(cells):
        top = TITLE_HEIGHT + 6 + row_number * CELL_HEIGHT
        column = 0
        for style, run in groupby(row, lambda cell: cell._replace(data="")):
            text = "".join(cell.data for cell in run)
            yield from _styled_run(text, style, MARGIN + column * CELL_WIDTH, top)
            column += len(text)


def _styled_run(text: str, style: Char, left: int, top: int) -> Iterator[str]:
    flags = {"bold": style.bold, "dim": style.blink, "underline": style.underscore}
    classes = " ".join(["background" if style.reverse else style.fg, *(name for name in flags if flags[name])])
    pieces = "".join(
        _piece(match[0], classes, left + match.start() * CELL_WIDTH, top) for match in PIECE.finditer(text)
    )
    if style.reverse:  # one element, so that the text is always drawn over its background
        size = f'width="{len(text) * CELL_WIDTH}" height="{CELL_HEIGHT}"'
        yield f'<rect x="{left}" y="{top}" {size} rx="3" class="{style.fg}"/>{pieces}'
    elif pieces:
        yield pieces


def _piece(text: str, classes: str, left: int, top: int) -> str:
    width, middle, baseline = len(text) * CELL_WIDTH, top + CELL_HEIGHT // 2, top + 15
    if text.startswith("─"):
        return f'<path d="M{left} {middle}h{width}" class="{classes}"/>'
    if text in BORDERS:
        return f'<path d="M{left + CELL_WIDTH / 2} {middle}{BORDERS[text]}" class="{classes}"/>'
    if len(text) == 1:
        return f'<text x="{left + CELL_WIDTH / 2}" y="{baseline}" class="{classes} center">{escape(text)}</text>'
    return f'<text x="{left}" y="{baseline}" textLength="{width}" class="{classes}">{escape(text, quote=False)}</text>'

"""Basic drawing: symbols with ASCII fallbacks, boxes, and wrapped text. Each `Text` is one line on the screen."""

import locale
import os
import re
import sys
import textwrap
from collections.abc import Sequence
from typing import Final, NamedTuple

from rich.text import Text

from raftsim.cli.printing.terminal import Style

KEY_STYLE: Final = f"{Style.BOLD} {Style.COMMAND}"
BOX_COLUMNS: Final = 4  # what a box's borders and padding add to its contents
BOX_ROWS: Final = 2


class Symbols(NamedTuple):
    corners: str  # top left, top right, bottom left, and bottom right
    horizontal: str
    vertical: str
    ellipsis: str
    up: str
    campaigning: str
    leader: str
    down: str
    ok: str
    committed: str
    uncommitted: str
    missing: str


UNICODE: Final = Symbols("╭╮╰╯", "─", "│", "…", "●", "○", "★", "✗", "✓", "■", "□", "·")
ASCII: Final = Symbols("++++", "-", "|", "~", "o", "?", "*", "x", "+", "#", "o", ".")


def terminal_symbols() -> Symbols:
    """Return the symbols that the terminal can display."""
    # Python switches to UTF-8 in the C locale, so the stream's encoding isn't enough.
    is_c_locale = (os.environ.get("LC_ALL") or os.environ.get("LANG")) in ("C", "POSIX")
    encodings = {name.lower().replace("-", "") for name in (sys.stdout.encoding, locale.getencoding())}
    return UNICODE if encodings == {"utf8"} and not is_c_locale else ASCII


class Canvas(NamedTuple):
    """An area of the screen that's `width` columns wide."""

    width: int
    symbols: Symbols
    has_color: bool

    def narrowed(self, columns: int) -> Canvas:
        return self._replace(width=max(1, self.width - columns))

    def safe(self, text: str) -> str:
        """Replace the characters that could control the terminal or that it can't display."""
        is_ascii = self.symbols is ASCII
        return "".join(char if char.isprintable() and (char.isascii() or not is_ascii) else "?" for char in text)

    def fit(self, line: Text, *, pad: bool = False) -> Text:
        """Return a copy of `line` that's cut to the width, and optionally padded to it."""
        line = line.copy()
        if line.cell_len > self.width:
            line.truncate(self.width - 1, overflow="crop")
            line.append(self.symbols.ellipsis, Style.DIM)
        line.truncate(self.width, overflow="crop", pad=pad)
        return line

    def paragraph(self, prefix: Text, text: str, style: str = "", rows: int | None = None) -> list[Text]:
        """Wrap `text` to the right of `prefix`, in at most `rows` lines."""
        width = max(self.width - prefix.cell_len, 8)
        parts = textwrap.wrap(
            self.safe(text), width, break_on_hyphens=False, max_lines=rows, placeholder=self.symbols.ellipsis
        )
        margins = [prefix, *[Text(" " * prefix.cell_len)] * len(parts)]
        lines = [Text.assemble(margin, (part, style)) for margin, part in zip(margins, parts or [""], strict=False)]
        return [self.fit(line) for line in lines]

    def rule(self, title: str) -> Text:
        """Return a horizontal line with a title."""
        dash = self.symbols.horizontal
        line = Text.assemble((dash * 2, Style.DIM), (f" {title} ", Style.BOLD), (dash * self.width, Style.DIM))
        line.truncate(self.width, overflow="crop")
        return line

    def box(self, title: str, contents: Sequence[Text], height: int, border: str = Style.DIM) -> list[Text]:
        """Return a box of exactly `height` rows."""
        top_left, top_right, bottom_left, bottom_right = tuple(self.symbols.corners)
        dash, bar = self.symbols.horizontal, self.symbols.vertical
        inside = self.narrowed(BOX_COLUMNS)
        rows = [*contents, *[Text()] * height][: height - BOX_ROWS]
        top_edge = dash * (inside.width - len(title) - 1) + top_right
        return [
            Text.assemble((top_left + dash, border), (f" {title} ", Style.BOLD), (top_edge, border)),
            *(Text.assemble((bar, border), " ", inside.fit(row, pad=True), " ", (bar, border)) for row in rows),
            Text(bottom_left + dash * (self.width - 2) + bottom_right, border),
        ]


def highlight_keys(line: Text) -> Text:
    """Highlight the keys in brackets, such as [k]."""
    for match in re.finditer(r"\[.\]", line.plain):
        line.stylize(KEY_STYLE, *match.span())
    return line

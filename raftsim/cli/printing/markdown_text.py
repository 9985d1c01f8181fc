"""Renders a Markdown page of the manual for the terminal."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import takewhile
from pathlib import Path
from typing import Final

from raftsim.cli.printing.code_blocks import code_lines, output_lines
from raftsim.cli.printing.fitted_table import table_lines
from raftsim.cli.printing.results import INDENT
from raftsim.cli.printing.terminal import Style, styled, uses_color
from raftsim.cli.printing.word_wrap import GLUE, visible_width, wrap_line

_INLINE: Final = re.compile(
    r"`(?P<code>[^`]+)`"
    r"|!?\[(?P<label>(?:`[^`]*`|[^]`])+)\]\((?P<target>[^)]+)\)"
    r"|\*\*(?P<strong>.+?)\*\*"
    r"|(?<![\w*])\*(?P<emphasis>\w[^*]*)\*"
    r"|\\(?P<literal>[*_<>|])"
)
_FENCE: Final = re.compile(r"(?P<marker>`{3,})(?P<language>\w*)(?P<options>.*)")
_LIST_MARKER: Final = re.compile(r" *(?:- |\d+\. )")
_CELL_BORDER: Final = re.compile(r"(?<!\\)\|")
_QUOTE_MARKER: Final = "> "


def render(markdown: str, topics: Mapping[str, Path], width: int) -> str:
    """Lay out a page in `width` columns. Links to other topics become `raftsim guide` commands."""
    renderer = _Renderer(topics, width)
    lines = markdown.splitlines()
    rendered: list[str] = []
    while lines:
        count, block = renderer.first_block(lines)
        rendered += block
        del lines[:count]
    return "\n".join(rendered).strip() + "\n"


class _Renderer:
    def __init__(self, topics: Mapping[str, Path], width: int) -> None:
        self._topics = topics
        self._width = width

    def first_block(self, lines: list[str]) -> tuple[int, list[str]]:
        """Render the block that `lines` start with. Return the number of lines that it used, and the result."""
        first, *rest = lines
        if fence := _FENCE.fullmatch(first):
            code = list(takewhile(lambda line: line != fence["marker"], rest))
            file_names = [styled(f"{name}:", Style.BOLD) for name in re.findall(r"file=(\S+)", fence["options"])]
            return len(code) + 2, [*file_names, *code_lines(code, fence["language"], self._width)]
        if not first or first.startswith(INDENT):
            return 1, output_lines(first.removeprefix(INDENT), self._width)
        if first.startswith("#"):
            return 1, self._heading(first)
        if first.startswith("|"):
            rows = list(takewhile(lambda line: line.startswith("|"), lines))
            return len(rows), self._table(rows)
        paragraph = [first, *takewhile(_continues_paragraph, rest)]
        return len(paragraph), list(self._paragraph(paragraph))

    def _heading(self, line: str) -> list[str]:
        title = wrap_line(styled(self._inline(line.lstrip("# ")), Style.BOLD), self._width, "")
        underline = ("=" if line.startswith("# ") else "-") * max(map(visible_width, title))
        return [*title, styled(underline, Style.DIM)]

    def _table(self, lines: list[str]) -> list[str]:
        heading, _, *rows = ([self._cell(cell) for cell in _CELL_BORDER.split(line)[1:-1]] for line in lines)
        return table_lines([heading], rows, self._width, ruled=True)

    def _cell(self, text: str) -> str:
        return self._inline(text.strip().replace("\\|", "|"))

    def _paragraph(self, lines: list[str]) -> Iterator[str]:
        if not lines[0].startswith(_QUOTE_MARKER):
            text = " ".join([lines[0], *(line.strip() for line in lines[1:])])
            yield from wrap_line(self._inline(text), self._width)
            return
        text = " ".join(line.removeprefix(_QUOTE_MARKER) for line in lines)
        for line in wrap_line(self._inline(text), self._width - len(_QUOTE_MARKER)):
            yield styled(_QUOTE_MARKER, Style.WARNING) + line

    def _inline(self, text: str) -> str:
        def replacement(match: re.Match[str]) -> str:
            if match["code"]:
                return _code(match["code"])
            if match["label"]:
                return self._inline(match["label"]) + self._destination(match["target"])
            if match["literal"]:
                return match["literal"]
            return styled(self._inline(match["strong"] or match["emphasis"]), Style.BOLD)

        return _INLINE.sub(replacement, text)

    def _destination(self, target: str) -> str:
        """Return how to follow a link from a terminal, or "" if there's no way."""
        if target.startswith(("https://", "http://")):
            return f" ({target})"
        page, separator, heading = target.partition("#")
        topic = Path(page).stem
        command = f"raftsim guide {topic}{separator}{heading}".replace(" ", GLUE)
        return f" ({styled(command, Style.COMMAND)})" if topic in self._topics else ""


def _continues_paragraph(line: str) -> bool:
    return bool(line) and not line.startswith(("#", "|", "```")) and not _LIST_MARKER.match(line)


def _code(code: str) -> str:
    """Mark inline code with color, or with backticks if there's no color. Either way, it stays on one line."""
    return styled(code.replace(" ", GLUE), Style.COMMAND) if uses_color() else f"`{code}`"

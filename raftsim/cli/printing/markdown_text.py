"""Render a Markdown page of the manual as plain text for the terminal."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from textwrap import fill
from typing import Final

_LINK: Final = re.compile(r"\[([^]]+)\]\(([^)]+)\)")
_FENCE: Final = re.compile(r"(`{3,})(.*)")
_LIST_MARKER: Final = re.compile(r"- |\d+\. ")
_QUOTE_MARKER: Final = "> "
_INDENT: Final = "    "


def render(markdown: str, topics: Mapping[str, Path], width: int) -> str:
    """Convert a page to plain text. Code is indented, and links to other topics become `raftsim guide` commands."""
    return "\n".join(_render_lines(markdown, topics, width)).strip() + "\n"


def _render_lines(markdown: str, topics: Mapping[str, Path], width: int) -> Iterator[str]:
    paragraph: list[str] = []
    open_fence = ""
    for line in [*markdown.splitlines(), ""]:
        if open_fence:
            if line == open_fence:
                open_fence = ""
            else:
                yield _INDENT + line if line else ""
            continue
        if line.startswith(_INDENT) and not paragraph:  # indented code, such as the flags in the command reference
            yield line
            continue
        starts_next_item = bool(paragraph and _LIST_MARKER.match(line))
        if line and not line.startswith(("#", "|", "```")) and not starts_next_item:
            paragraph.append(line)
            continue
        if paragraph:
            yield _wrap_paragraph(paragraph, topics, width)
            paragraph = []
        if fence := _FENCE.fullmatch(line):
            open_fence = fence[1]
            if file := re.search(r"file=(\S+)", fence[2]):
                yield f"{file[1]}:"
        elif line.startswith("#"):
            title = line.lstrip("# ")
            yield from (title, ("=" if line.startswith("# ") else "-") * len(title))
        elif starts_next_item:
            paragraph.append(line)
        else:
            yield _strip_markup(line, topics)


def _wrap_paragraph(lines: list[str], topics: Mapping[str, Path], width: int) -> str:
    first, *rest = (line.strip() for line in lines)
    if first.startswith(_QUOTE_MARKER):
        indent = _QUOTE_MARKER
        rest = [line.removeprefix(_QUOTE_MARKER) for line in rest]
    else:
        marker = _LIST_MARKER.match(first)
        indent = " " * len(marker[0]) if marker else ""
    text = _strip_markup(" ".join([first, *rest]), topics)
    return fill(text, width, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False)


def _strip_markup(text: str, topics: Mapping[str, Path]) -> str:
    def link_text(link: re.Match[str]) -> str:
        page, separator, heading = link[2].partition("#")
        topic = Path(page).stem
        return f"{link[1]} (raftsim guide {topic}{separator}{heading})" if topic in topics else link[1]

    return re.sub(r"\*\*(.+?)\*\*", r"\1", _LINK.sub(link_text, text))

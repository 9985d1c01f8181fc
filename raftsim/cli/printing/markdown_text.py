"""Renders a Markdown page of the manual as plain text for the terminal."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from textwrap import fill
from typing import Final

_LINK: Final = re.compile(r"\[([^]]+)\]\(([^)]+)\)")

_FENCE: Final = re.compile(r"(`{3,})(.*)")
_INDENT: Final = "    "


def rendered(text: str, known: Mapping[str, Path], width: int) -> str:
    """A page as plain text: a link to another topic becomes a `raftsim guide` command, code is indented."""
    return "\n".join(_lines(text, known, width)).strip() + "\n"


def _lines(text: str, known: Mapping[str, Path], width: int) -> Iterator[str]:
    paragraph: list[str] = []
    fence = ""
    for line in [*text.splitlines(), ""]:
        if fence:
            if line == fence:
                fence = ""
            else:
                yield _INDENT + line if line else ""
            continue
        if line.startswith(_INDENT) and not paragraph:  # code, such as the options in the reference of commands
            yield line
            continue
        if line and not line.startswith(("#", "|", "```")) and not (paragraph and re.match(r"- |\d+\. ", line)):
            paragraph.append(line)
            continue
        if paragraph:
            yield _filled(" ".join(part.strip() for part in paragraph), known, width)
            paragraph = []
        if match := _FENCE.fullmatch(line):
            fence = match[1]
            if file := re.search(r"file=(\S+)", match[2]):
                yield f"{file[1]}:"
        elif line.startswith("#"):
            title = line.lstrip("# ")
            yield from (title, ("=" if line.startswith("# ") else "-") * len(title))
        elif re.match(r"- |\d+\. ", line):
            paragraph.append(line)
        else:
            yield _plain(line, known)


def _filled(paragraph: str, known: Mapping[str, Path], width: int) -> str:
    marker = re.match(r"- |\d+\. |> ", paragraph)
    hanging = " " * len(marker[0]) if marker else ""
    text = _plain(paragraph, known)
    return fill(text, width, subsequent_indent=hanging, break_on_hyphens=False, break_long_words=False)


def _plain(text: str, known: Mapping[str, Path]) -> str:
    def link_text(link: re.Match[str]) -> str:
        page, hash, title = link[2].partition("#")
        topic = Path(page).stem
        return f"{link[1]} (raftsim guide {topic}{hash}{title})" if topic in known else link[1]

    return re.sub(r"\*\*(.+?)\*\*", r"\1", _LINK.sub(link_text, text))

"""Wraps a line of text at word boundaries, and keeps commands intact so that they can be copied."""

from __future__ import annotations

import re
import unicodedata
from typing import Final

_STYLE_CODE: Final = r"\x1b\[[\d;]*m"
_PROGRAM: Final = r"(?:raftsim|nomad|curl|export|pip|pytest|python3?|go) "
_COMMAND_LINE: Final = re.compile(rf"(?:\$ |\s+(?:\w+=\S+ )*{_PROGRAM})")
_MARGIN: Final = re.compile(r" *(?:(?:[-*]|\d+\.) +)?")
# A word and the spaces before it. A command in quotes and a number with its unit each count as one word.
_WORD: Final = re.compile(rf"( *)((?:`[^`]*`|'{_PROGRAM}[^']*'|\d (?:ms|s|min)\b|[^ ])+)")


def visible_width(text: str) -> int:
    """Return the number of terminal columns that `text` occupies."""
    plain = _unstyled(text)
    if plain.isascii():
        return len(plain)
    return sum(1 + (unicodedata.east_asian_width(char) in "WF") for char in plain if not unicodedata.combining(char))


def wrap_line(line: str, width: int, hanging: str | None = None) -> list[str]:
    """Split `line` into lines that fit in `width` columns. A longer word or an indented command is left as is.

    Continuation lines start with `hanging`. By default, they're aligned with the text after any list marker.
    """
    plain = _unstyled(line)
    if visible_width(plain) <= width or _COMMAND_LINE.match(plain):
        return [line]
    if hanging is None:
        margin = _MARGIN.match(plain)
        hanging = " " * (margin.end() if margin else 0)
    lines = [""]
    for spaces, word in _WORD.findall(line):
        if not lines[-1] or visible_width(lines[-1] + spaces + word) <= width:
            lines[-1] += spaces + word
        else:
            lines.append(hanging + word)
    return lines


def _unstyled(text: str) -> str:
    return re.sub(_STYLE_CODE, "", text)

"""Wraps a line of text at word boundaries, and keeps commands intact so that they can be copied."""

import re
import unicodedata
from typing import Final

from raftsim.base.terminal_escaping import escape_controls, trusted_styles

GLUE: Final = "\x1f"  # a space that `wrap_line` never breaks a line at
RESET: Final = trusted_styles("\x1b[0m")
_STYLE_CODE: Final = re.compile(r"\x1b\[[\d;]*m")
_PROGRAM: Final = r"(?:raftsim|nomad|consul|vault|bao|etcdctl|curl|export|pip|pytest|python3?|go) "
_COMMAND_LINE: Final = re.compile(rf"(?:\$ | +(?:\w+=\S+ )*{_PROGRAM})")
_MARGIN: Final = re.compile(r" *(?:(?:[-*]|\d+\.|==>) +)?")
# A command in quotes and a number with its unit or noun are each treated as one word.
_WORD: Final = re.compile(rf"(?:`[^`]*`|'{_PROGRAM}[^']*'|\b\d+ (?=[a-z%/])|[^ ])+")


def visible_width(text: str) -> int:
    """Return the number of terminal columns that `text` occupies."""
    plain = _STYLE_CODE.sub("", text)
    if plain.isascii():
        return len(plain)
    return sum(1 + (unicodedata.east_asian_width(char) in "WF") for char in plain if not unicodedata.combining(char))


def longest_word(text: str) -> int:
    """Return the narrowest width that `text` can be wrapped to."""
    return max(map(visible_width, _WORD.findall(text)), default=0)


def wrap_line(line: str, width: int, hanging: str | None = None) -> list[str]:
    """Split `line` into lines that fit in `width` columns. A longer word or an indented command is left as is.

    Continuation lines start with `hanging`. By default, they're aligned with the text after any list marker.
    """
    plain = _STYLE_CODE.sub("", line)
    if visible_width(plain) <= width or _COMMAND_LINE.match(plain):
        return [line.replace(GLUE, " ")]
    if hanging is None:
        margin = _MARGIN.match(plain)
        hanging = " " * (margin.end() if margin else 0)
    lines = [""]
    end = 0
    for word in _WORD.finditer(line):
        longer = lines[-1] + line[end : word.end()]
        if not end or visible_width(longer) <= width:
            lines[-1] = longer
        else:
            lines[-1], style = _close_style(lines[-1])
            # A long word gives up its indentation if that makes it fit.
            room = width - visible_width(word[0])
            lines.append((hanging[:room] if room >= 0 else hanging) + style + word[0])
        end = word.end()
    return [part.replace(GLUE, " ") for part in lines]


def clipped(line: str, width: int) -> str:
    """Return as much of `line` as fits in `width` columns."""
    kept = ""
    for piece in re.finditer(rf"{_STYLE_CODE.pattern}|.", escape_controls(line)):
        if visible_width(kept + piece[0]) > width:
            break
        kept += piece[0]
    return _close_style(kept)[0]


def _close_style(line: str) -> tuple[str, str]:
    """End any style that's still in effect, and return the line and the codes that resume the style."""
    style = "".join(_STYLE_CODE.findall(line.rpartition(RESET)[2]))
    return line + RESET if style else line, style

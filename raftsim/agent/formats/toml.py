"""Parse TOML. The standard library doesn't report line numbers, so this module scans the text for tables and keys."""

from __future__ import annotations

import re
import tomllib
from typing import Final

from raftsim.agent.formats.document import Document, Unreadable, joined
from raftsim.base.text_files import lookalike

_NAME: Final = r"""(?:[A-Za-z0-9_-]+|"[^"\n]*"|'[^'\n]*')"""
_DOTTED: Final = rf"{_NAME}(?:[ \t]*\.[ \t]*{_NAME})*"
_TABLE: Final = re.compile(rf"[ \t]*\[\[?[ \t]*({_DOTTED})[ \t]*\]")
_ENTRY: Final = re.compile(rf"[ \t]*({_DOTTED})[ \t]*=")
_QUOTED: Final = re.compile(r""""[^"]*"|'[^']*'""")
_LONG: Final = re.compile('"""|' + "'''")
_PLACE: Final = re.compile(r"\s*\(at (?:line (\d+), column \d+|end of document)\)$")


def read_toml(text: str) -> Document:
    """Parse a TOML document. Raises Unreadable."""
    try:
        values = tomllib.loads(text)
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        place = _PLACE.search(str(error))
        line = int(place[1]) if place and place[1] else None
        plain = _QUOTED.sub("", text.splitlines()[line - 1]) if line else ""
        raise Unreadable(f"invalid TOML: {lookalike(plain) or _PLACE.sub('', str(error))}", line) from None
    return Document(values, _lines(text))


def _lines(text: str) -> dict[str, int]:
    """Return the line number of each table and key, except for keys inside inline tables."""
    lines: dict[str, int] = {}
    around = ""
    within = False
    for number, line in enumerate(text.splitlines(), 1):
        table = _TABLE.match(line)
        entry = _ENTRY.match(line)
        if not within and table:
            around = _key(table[1])
            lines.setdefault(around, number)
        elif not within and entry:
            lines.setdefault(joined(around, _key(entry[1])), number)
        if len(_LONG.findall(line)) % 2 == 1:
            within = not within
    return lines


def _key(dotted: str) -> str:
    return ".".join(name.strip("\"'") for name in re.findall(_NAME, dotted))

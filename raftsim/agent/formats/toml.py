"""Parse TOML.

The standard library doesn't report line numbers, so this module finds them by scanning the text for tables and keys.
"""

import re
import tomllib
from typing import Final

from raftsim.agent.formats.document import MAX_DEPTH, Document, Unreadable, joined
from raftsim.base.input.nesting import TooDeep, check_toml
from raftsim.base.text_files import lookalike

_NAME: Final = r"""(?:[A-Za-z0-9_-]+|"[^"\n]*"|'[^'\n]*')"""
_DOTTED: Final = rf"{_NAME}(?:[ \t]*\.[ \t]*{_NAME})*"
_TABLE: Final = re.compile(rf"[ \t]*\[\[?[ \t]*({_DOTTED})[ \t]*\]")
_ENTRY: Final = re.compile(rf"[ \t]*({_DOTTED})[ \t]*=")
_QUOTED: Final = re.compile(r""""[^"]*"|'[^']*'""")
_TRIPLE_QUOTE: Final = re.compile('"""|' + "'''")
_POSITION: Final = re.compile(r"\s*\(at (?:line (\d+), column \d+|end of document)\)$")


def read_toml(text: str) -> Document:
    """Parse a TOML document. Raises Unreadable."""
    try:
        check_toml(text, MAX_DEPTH)
        values = tomllib.loads(text)
    except TooDeep as error:
        raise Unreadable(f"invalid TOML: {error}", error.line) from None
    except ValueError as error:
        position = _POSITION.search(str(error))
        line = int(position[1]) if position and position[1] else None
        unquoted_line = _QUOTED.sub("", text.split("\n")[line - 1]) if line else ""
        raise Unreadable(f"invalid TOML: {lookalike(unquoted_line) or _POSITION.sub('', str(error))}", line) from None
    _check_keys(values, "")
    return Document(values, _lines(text))


def _check_keys(value: object, key: str) -> None:
    """Raise Unreadable if any dotted key is too long, including those in inline tables."""
    if isinstance(value, dict):
        for name, inner in value.items():
            _check_keys(inner, joined(key, name))
    elif isinstance(value, list):
        for item in value:
            _check_keys(item, key)


def _lines(text: str) -> dict[str, int]:
    """Return the line number of each table and key, except for keys inside inline tables."""
    lines: dict[str, int] = {}
    current_table = ""
    in_multiline_string = False
    for number, line in enumerate(text.splitlines(), 1):
        table = _TABLE.match(line)
        entry = _ENTRY.match(line)
        if not in_multiline_string and table:
            current_table = _key(table[1])
            lines.setdefault(current_table, number)
        elif not in_multiline_string and entry:
            lines.setdefault(joined(current_table, _key(entry[1])), number)
        if len(_TRIPLE_QUOTE.findall(line)) % 2 == 1:
            in_multiline_string = not in_multiline_string
    return lines


def _key(dotted: str) -> str:
    return ".".join(name.strip("\"'") for name in re.findall(_NAME, dotted))

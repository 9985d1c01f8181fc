"""Check the depth of JSON and TOML in linear time, before a parser builds any values.

The standard library's parsers stop only at the recursion limit. That limit depends on the Python version, and a value
just below it overflows the stack of the code that uses it.
"""

import json
import re
from itertools import accumulate
from typing import Any, Final

from raftsim.base.input import LimitExceeded

MAX_JSON_DEPTH: Final = 200
MAX_JSON_VALUES: Final = 8_000_000  # Each one needs up to 100 bytes of memory.

_NOT_STRUCTURE: Final = bytes(byte for byte in range(256) if byte not in b'"[]{},')
_DEPTH_CHANGE: Final = {ord("["): 1, ord("{"): 1, ord("]"): -1, ord("}"): -1}
# Closing quotes are optional, so that an unterminated string isn't scanned again from each of its characters.
_TOML_TOKEN: Final = (
    r'(?s)"""(?:[^"\\]|\\.|"(?!""))*+"{0,5}'
    r"|'''(?:[^']|'(?!''))*+'{0,5}"
    r'|"(?:[^"\\\n]|\\.)*+"?'
    r"|'[^'\n]*+'?"
    r"|#[^\n]*+"
    r"|[][{}.,\n]"
)


class TooDeep(LimitExceeded):
    """Raised when input is nested too deeply. `line` is the 1-based line number, if it's known."""

    def __init__(self, max_depth: int, line: int | None = None) -> None:
        super().__init__(f"nested more than {max_depth} levels deep")
        self.line = line


def load_json(source: str | bytes) -> Any:
    """Parse JSON like `json.loads`. Raises LimitExceeded, or another ValueError if the JSON is invalid."""
    text = source if isinstance(source, str) else source.decode(json.detect_encoding(source), "surrogatepass")
    check_json(text.encode(errors="replace"))
    return json.loads(text)


def check_json(data: bytes) -> None:
    """Raise LimitExceeded if the UTF-8 JSON in `data` is too deep or has too many values."""
    if len(data) <= MAX_JSON_VALUES and data.count(b"[") + data.count(b"{") <= MAX_JSON_DEPTH:
        return
    punctuation = data.replace(b"\\\\", b"").replace(b'\\"', b"").translate(None, _NOT_STRUCTURE)
    # Most strings are empty by now, and `replace` removes them much faster than the regular expression.
    structure, strings = re.subn(rb'"[^"]*"?', b"", punctuation.replace(b'""', b""), count=MAX_JSON_VALUES)
    if strings == MAX_JSON_VALUES or sum(map(structure.count, b"[{,")) > MAX_JSON_VALUES:
        raise LimitExceeded(f"more than {MAX_JSON_VALUES:,} values")
    if MAX_JSON_DEPTH + 1 in accumulate(map(_DEPTH_CHANGE.__getitem__, structure.replace(b",", b""))):
        raise TooDeep(MAX_JSON_DEPTH)


def check_toml(text: str, max_depth: int) -> None:
    """Raise TooDeep if brackets and dotted keys nest a TOML value, or a table's name, more than `max_depth` levels.

    Dots matter because the memory that `tomllib` needs for a key is quadratic in the number of its parts.
    """
    enclosing = [0]  # the depth inside each open bracket
    depth = 0
    for token in re.finditer(_TOML_TOKEN, text):
        match token[0]:
            case ".":
                depth += 1
            case "[" | "{":
                depth += 1
                enclosing.append(depth)
            case "]" | "}" if len(enclosing) > 1:
                depth = enclosing.pop() - 1
            case "," | "\n":
                depth = enclosing[-1]
        if depth > max_depth:
            raise TooDeep(max_depth, text.count("\n", 0, token.start()) + 1)

"""Rewrite POSIX classes such as `[[:digit:]]`, which Python would read as a set followed by a literal bracket."""

from __future__ import annotations

import re
import sys
from typing import Final

# Each pair of characters is a range, in ascending order.
_CLASSES: Final = {
    "alnum": "09AZaz",
    "alpha": "AZaz",
    "ascii": "\0\x7f",
    "blank": "\t\t  ",
    "cntrl": "\0\x1f\x7f\x7f",
    "digit": "09",
    "graph": "!~",
    "lower": "az",
    "print": " ~",
    "punct": "!/:@[`{~",
    "space": "\t\r  ",
    "upper": "AZ",
    "word": "09AZ__az",
    "xdigit": "09AFaf",
}
_ESCAPE_OR_CLASS: Final = rf"\\.|\[:(?P<negated>\^?)(?P<name>{'|'.join(_CLASSES)}):\]"
_ESCAPE_OR_SET: Final = rf"\\.|\[(?P<members>(?>\^?\]?(?:{_ESCAPE_OR_CLASS}|[^]\\])*))\]"


def expand_posix_classes(pattern: str) -> str:
    """Return the pattern with ranges instead of its POSIX classes."""
    return re.sub(_ESCAPE_OR_SET, _expand_set, pattern, flags=re.DOTALL) if "[:" in pattern else pattern


def _expand_set(match: re.Match[str]) -> str:
    if match["members"] is None:
        return match[0]
    return f"[{re.sub(_ESCAPE_OR_CLASS, _expand_class, match['members'], flags=re.DOTALL)}]"


def _expand_class(match: re.Match[str]) -> str:
    if match["name"] is None:
        return match[0]
    bounds = [*map(ord, _CLASSES[match["name"]])]
    firsts, lasts = bounds[::2], bounds[1::2]
    if match["negated"]:
        firsts, lasts = [0, *(last + 1 for last in lasts)], [*(first - 1 for first in firsts), sys.maxunicode]
    return "".join(rf"\U{first:08x}-\U{last:08x}" for first, last in zip(firsts, lasts, strict=True) if first <= last)

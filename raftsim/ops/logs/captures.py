"""Take values from a pattern's named groups. A part of a name or address is worse than no value at all."""

import re
from typing import Final

_LONGEST_VALUE: Final = 301
# Matches between two characters of one token. A dot or a hyphen is part of a token if it joins two words.
_INSIDE_TOKEN: Final = re.compile(r"(?<=\w)(?=[.-]?\w)|(?<=\w[.-])(?=\w)")


def whole_values(match: re.Match[str]) -> dict[str, str]:
    """Return the named groups that matched, except those that start or end inside a token."""
    return {name: value for name, value in match.groupdict().items() if value and _is_whole(match, name)}


def _is_whole(match: re.Match[str], name: str) -> bool:
    is_cut = any(_INSIDE_TOKEN.match(match.string, position) for position in match.span(name))
    return not is_cut and len(match[name]) <= _LONGEST_VALUE

r"""Rewrite a valid Python regular expression so that RE2 gives the same result.

The engines disagree about single characters, for example in `\w`, `\s`, and case folding. The translation
therefore uses `re` to list the characters that each such *atom* matches, and leaves only the structure to RE2.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_LARGEST_COUNT: Final = 1000  # RE2 rejects larger counts, or reads them as literal text.
_ASCII: Final = "".join(map(chr, range(128)))
_NO_CHARACTER: Final = r"[^\x00-\x{10ffff}]"
_TOKEN: Final = re.compile(
    r"""
      (?P<global_flags> \(\? [ims]+ \) )
    | (?P<open>    \( (?: \?P<[^>]+> | \? (?P<on>[ims]*) -? (?P<off>[ims]*) : | (?!\?) ) )
    | (?P<close>   \) )
    | (?P<count>   \{ (?!\}) (?P<least>[0-9]*) (?: (?P<comma>,) (?P<most>[0-9]*) )? \} )
    | (?P<same>    [|*+?] | \\[AbBz] )
    | (?P<end>     \\Z )
    | (?P<anchor>  [$^] )
    | (?P<atom>    \[ \^?+ \]?+ (?: \\. | [^]\\] )* \]
                 | \\ (?: x.{2} | u.{4} | U.{8} | N\{[^}]+\} | 0[0-7]{0,2} | [0-7]{3} | [^0-9] )
                 | [^(\\] )
    | .
    """,
    re.VERBOSE | re.DOTALL,
)


class Unsupported(Exception):
    """Raised if RE2 can't run a pattern."""


def translate_value(value: str) -> tuple[str, str]:
    """Return an alphabet that covers `value`, and the value with each character replaced by its index there."""
    if value.isascii():
        return _ASCII, value
    alphabet = _ASCII + "".join(sorted(set(value).difference(_ASCII)))
    return alphabet, value.translate({ord(char): index for index, char in enumerate(alphabet)})


def translate_pattern(pattern: str, alphabet: str) -> str:
    """Return an RE2 pattern for the translated values that have this alphabet. Raises Unsupported."""
    scopes = [set[str]()]  # the flags of each open group
    parts = []
    for token in _TOKEN.finditer(pattern):
        text = token[0]
        flags = scopes[-1]
        match token.lastgroup:
            case "global_flags":
                flags.update(text.strip("(?)"))
            case "open":
                scopes.append(flags.union(token["on"] or "").difference(token["off"] or ""))
                parts.append("(?:")
            case "close":
                scopes.pop()
                parts.append(text)
            case "count":
                parts.append(_count(token))
            case "same":
                parts.append(text)
            case "end":
                parts.append(r"\z")
            case "anchor":
                parts.append(f"(?m:{text})" if "m" in flags else text)
            case "atom":
                parts.append(_character_class(f"(?{''.join(sorted(flags))}:{text})", alphabet))
            case _:
                raise Unsupported
    return "".join(parts)


def anchors_agree(pattern: str, value: str) -> bool:
    """Return whether the pattern's anchors are certain to match at the same positions of `value` in both engines."""
    if "$" in pattern and value.endswith("\n"):  # In Python, `$` also matches before a final newline.
        return False
    return value.isascii() or r"\b" not in pattern.lower()  # RE2's words consist of ASCII characters.


def _count(token: re.Match[str]) -> str:
    least = int(token["least"] or 0)
    most = int(token["most"] or 0)
    if max(least, most) > _LARGEST_COUNT:
        raise Unsupported
    return f"{{{least}{token['comma'] or ''}{most if token['most'] else ''}}}"


@lru_cache(maxsize=1024)
def _character_class(atom: str, alphabet: str) -> str:
    ranges = "".join(rf"\x{{{run.start():x}}}-\x{{{run.end() - 1:x}}}" for run in re.finditer(f"{atom}+", alphabet))
    return f"[{ranges}]" if ranges else _NO_CHARACTER

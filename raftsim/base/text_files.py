"""Decode text files, and detect the lookalike characters that word processors and web pages insert."""

import re
from typing import Final

# These are meant for use inside a regular expression's character class.
QUOTES: Final = "\u2018-\u201f\u00ab\u00bb"
SPACES: Final = "\u00a0\u2000-\u200b\u202f\u3000\ufeff"
_LOOKALIKE: Final = re.compile(f"[{QUOTES}]|(?P<space>[{SPACES}])")


def decode_text(data: bytes) -> str:
    """Decode UTF-8 data, stripping any byte order mark. Raises UnicodeDecodeError."""
    if 0 in data[:2]:  # ASCII text in a wider encoding is valid UTF-8, and a parser's error wouldn't name the cause.
        raise UnicodeDecodeError("utf-8", data, 0, 1, "unexpected zero byte")
    return data.decode("utf-8-sig")


def normalize_newlines(text: str) -> str:
    """Convert Windows and classic Mac line endings to Unix line endings."""
    return text.replace("\r\n", "\n").replace("\r", "\n")


def lookalike(text: str) -> str:
    """Describe the first character in `text` that could be mistaken for a plain quote or space.

    Returns an empty string if there isn't one.
    """
    match = _LOOKALIKE.search(text)
    if match is None:
        return ""
    if match["space"]:
        return f"found a special space character (U+{ord(match[0]):04X}); use a regular space instead"
    return f"{match[0]} is a typographic quote; use \" or ' instead"

"""Decode text files, and detect the lookalike characters that word processors and web pages insert."""

from __future__ import annotations

import re
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from typing import Final

UTF16: Final = (BOM_UTF16_LE, BOM_UTF16_BE)  # written by Windows tools, including PowerShell's `>`
# These are meant for use inside a regular expression's character class.
QUOTES: Final = "\u2018-\u201f\u00ab\u00bb"
SPACES: Final = "\u00a0\u2000-\u200b\u202f\u3000\ufeff"
_LOOKALIKE: Final = re.compile(f"[{QUOTES}]|(?P<space>[{SPACES}])")


def decode_text(data: bytes) -> str:
    """Decode UTF-8 or UTF-16 data, stripping any byte order mark. Raises UnicodeDecodeError."""
    if data.startswith(UTF16):
        return data.decode("utf-16")
    if 0 in data[:2]:  # every format that raftsim reads starts with an ASCII character
        return data.decode("utf-16-le" if data[0] else "utf-16-be")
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

"""Decodes the text of files, and names characters that look like others: word processors and web pages insert them."""

from __future__ import annotations

import re
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from typing import Final

UTF16: Final = (BOM_UTF16_LE, BOM_UTF16_BE)  # Windows tools write it, and PowerShell's `>`
# For a character class of a regular expression.
QUOTES: Final = "\u2018-\u201f\u00ab\u00bb"
SPACES: Final = "\u00a0\u2000-\u200b\u202f\u3000\ufeff"
_LOOKALIKE: Final = re.compile(f"[{QUOTES}]|(?P<space>[{SPACES}])")


def decode_text(data: bytes) -> str:
    """UTF-8 or UTF-16 as text, without a byte-order mark. Raises UnicodeDecodeError."""
    if data.startswith(UTF16):
        return data.decode("utf-16")
    if 0 in data[:2]:  # text begins with an ASCII character, here and in every format that raftsim reads
        return data.decode("utf-16-le" if data[0] else "utf-16-be")
    return data.decode("utf-8-sig")


def with_plain_line_ends(text: str) -> str:
    """`text` with the line ends of Unix in place of those of Windows and of old Macs."""
    return text.replace("\r\n", "\n").replace("\r", "\n")


def lookalike(text: str) -> str:
    """The first character of `text` that looks like a plain quote or space, in words; "" if there is none."""
    found = _LOOKALIKE.search(text)
    if found is None:
        return ""
    if found["space"]:
        return f"there is a special space, U+{ord(found[0]):04X}: write a plain one"
    return f"{found[0]} is a typographic quote: write \" or '"

"""Parses query strings the way Go's net/url does.

Escapes that decode to invalid UTF-8 become U+FFFD, so every result can be stored, sent and printed.
"""

from __future__ import annotations

import re
from typing import Final

_BAD_ESCAPE: Final = re.compile(rb"%(?![0-9A-Fa-f]{2})")
_ESCAPE: Final = re.compile(rb"%([0-9A-Fa-f]{2})")


class Query(dict[str, list[str]]):
    """Every value of every key, in order."""

    def first(self, key: str) -> str:
        """The first value of `key`, or ""."""
        values = self.get(key)
        return values[0] if values else ""


def parse_query(text: str) -> Query:
    """A pair with a `;` or a bad escape is dropped; a key without `=` has an empty value."""
    query = Query()
    if not text:
        return query
    for pair in text.split("&"):
        raw_key, _, raw_value = pair.partition("=")
        key, value = unescape(raw_key, plus=True), unescape(raw_value, plus=True)
        if pair and ";" not in pair and key is not None and value is not None:
            query.setdefault(key, []).append(value)
    return query


def unescape(text: str, *, plus: bool = False) -> str | None:
    """Percent-decode; None for a bad escape. `plus`: a plus sign means a space."""
    if plus:
        text = text.replace("+", " ")
    if "%" not in text and text.isascii():
        return text
    raw = text.encode("utf-8", "surrogateescape")
    if _BAD_ESCAPE.search(raw):
        return None
    return _ESCAPE.sub(lambda escape: bytes([int(escape[1], 16)]), raw).decode("utf-8", "replace")

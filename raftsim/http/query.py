"""Parse query strings like Go's net/url package.

Escapes that decode to invalid UTF-8 are replaced with U+FFFD, so the results are always safe to store, send, and print.
"""

import re
from typing import Final

_BAD_ESCAPE: Final = re.compile(rb"%(?![0-9A-Fa-f]{2})")
_ESCAPE: Final = re.compile(rb"%([0-9A-Fa-f]{2})")


class Query(dict[str, list[str]]):
    """Maps each query parameter to its values, in order."""

    def first(self, key: str) -> str:
        """Return the first value for `key`, or "" if there is none."""
        values = self.get(key)
        return values[0] if values else ""


def parse_query(text: str) -> Query:
    """Parse a query string, dropping pairs with a `;` or an invalid escape. A key without `=` gets an empty value."""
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
    """Percent-decode `text`, or return None if it has an invalid escape. With `plus`, decode `+` as a space."""
    if plus:
        text = text.replace("+", " ")
    if "%" not in text and text.isascii():
        return text
    raw = text.encode("utf-8", "surrogateescape")
    if _BAD_ESCAPE.search(raw):
        return None
    return _ESCAPE.sub(lambda escape: bytes([int(escape[1], 16)]), raw).decode("utf-8", "replace")

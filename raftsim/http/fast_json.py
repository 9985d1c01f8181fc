"""Encode and decode variables with orjson, if the `speed` extra is installed.

orjson handles floats, large integers, and invalid input differently from Go. So each function returns None unless its
result is the same as `go_json`'s, and the caller then uses `go_json`.
"""

from __future__ import annotations

from typing import Any, Final

from raftsim.http.go_json import MAX_VALUES

try:
    import orjson
except ImportError:
    IS_AVAILABLE = False
else:
    IS_AVAILABLE = True

# orjson accepts deeper nesting than `go_json`, and a duplicate key can hide a deeply nested value from the result.
_MAX_BRACKETS: Final = 256


def encode_without_floats(value: object) -> bytes | None:
    """Encode a value that contains no floats as compact JSON with sorted keys."""
    if not IS_AVAILABLE:
        return None
    try:
        encoded = orjson.dumps(value, option=orjson.OPT_SORT_KEYS)
    except orjson.JSONEncodeError:
        return None
    if encoded.isascii():
        return encoded
    return encoded.replace("\u2028".encode(), b"\\u2028").replace("\u2029".encode(), b"\\u2029")


def decode_items(body: bytes) -> dict[str, str] | None:
    """Return the items if `body` is an object whose only key is `Items`, and every item is a string."""
    if not IS_AVAILABLE or not body.startswith(b'{"Items":'):
        return None
    if len(body) > 2 * _MAX_BRACKETS and _may_exceed_limits(body):  # Brackets come in pairs in valid JSON.
        return None
    try:
        variable: dict[str, Any] = orjson.loads(body)
    except orjson.JSONDecodeError:
        return None
    items = variable["Items"]
    if len(variable) > 1 or type(items) is not dict:
        return None
    for value in items.values():
        if type(value) is not str:
            return None
    return items


def _may_exceed_limits(body: bytes) -> bool:
    return body.count(b"{") + body.count(b"[") > _MAX_BRACKETS or body.count(b",") > MAX_VALUES - _MAX_BRACKETS

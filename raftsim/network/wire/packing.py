"""Converts plain data to msgpack and back, rejecting anything that isn't plain data."""

from __future__ import annotations

from typing import Any, NoReturn

import msgpack

from raftsim.raft.errors import ProtocolViolation


def pack(plain: Any) -> bytes:
    """Plain data as msgpack. Text may contain lone surrogates: an operator's odd input must not stop a server."""
    packed: bytes
    try:
        packed = msgpack.packb(plain)
    except UnicodeEncodeError:  # rare; the option doubles the cost of every text
        packed = msgpack.packb(plain, unicode_errors="surrogatepass")
    return packed


def unpack(payload: bytes) -> Any:
    """Decode msgpack. Raises ProtocolViolation for all but None, booleans, numbers, texts, bytes, tuples, dicts."""
    try:
        # timestamp=1 decodes msgpack's only built-in extension as a float, so that the result is plain data.
        return msgpack.unpackb(
            payload,
            use_list=False,
            strict_map_key=True,
            unicode_errors="surrogatepass",
            timestamp=1,
            ext_hook=_no_extension,
        )
    except ValueError as error:  # msgpack's errors and UnicodeDecodeError are subclasses
        raise ProtocolViolation(f"not msgpack: {str(error) or type(error).__name__}") from None


def after_magic(payload: bytes, magic: str) -> tuple[Any, ...] | None:
    """The rest of a first frame that begins with `magic`; None for any other payload."""
    try:
        plain = unpack(payload)
    except ProtocolViolation:
        return None
    return plain[1:] if type(plain) is tuple and plain[:1] == (magic,) else None


def _no_extension(code: int, _data: bytes) -> NoReturn:
    raise ValueError(f"extension type {code}")

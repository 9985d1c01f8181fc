"""Converts plain data to msgpack and back, rejecting anything that isn't plain data."""

from __future__ import annotations

from typing import Any, NoReturn

import msgpack

from raftsim.raft.errors import ProtocolViolation


def pack(plain: Any) -> bytes:
    """Encode plain data as msgpack.

    Strings may contain lone surrogates, because unusual operator input must not stop a server.
    """
    packed: bytes
    try:
        packed = msgpack.packb(plain)
    except UnicodeEncodeError:  # only use the option when needed, since it doubles the cost of every string
        packed = msgpack.packb(plain, unicode_errors="surrogatepass")
    return packed


def unpack(payload: bytes) -> Any:
    """Decode msgpack.

    Raises ProtocolViolation for anything other than None, booleans, numbers, strings, bytes, tuples, and dicts.
    """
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
    except ValueError as error:  # includes msgpack's errors and UnicodeDecodeError
        raise ProtocolViolation(f"invalid msgpack: {str(error) or type(error).__name__}") from None


def after_magic(payload: bytes, magic: str) -> tuple[Any, ...] | None:
    """Return the values that follow `magic` in a first frame, or None if the payload doesn't start with `magic`."""
    try:
        plain = unpack(payload)
    except ProtocolViolation:
        return None
    return plain[1:] if type(plain) is tuple and plain[:1] == (magic,) else None


def _no_extension(code: int, _data: bytes) -> NoReturn:
    raise ValueError(f"unsupported extension type {code}")

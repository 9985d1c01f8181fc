"""Converts plain data to msgpack and back, rejecting anything that isn't plain data."""

from __future__ import annotations

from typing import Any

import msgpack

from raftsim.machine.decoded_size import TooManyObjects
from raftsim.machine.decoder import decode
from raftsim.raft.errors import ProtocolViolation


class TooManyValues(ProtocolViolation):
    """A payload exceeds the decoder's memory limit."""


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


def unpack(payload: bytes, from_server: bool = True) -> Any:
    """Decode msgpack within a memory limit, which is lower unless the payload is `from_server`.

    Raises ProtocolViolation for anything other than None, booleans, numbers, strings, bytes, tuples, and dicts.
    """
    try:
        return decode(payload, is_frame=True, from_server=from_server)
    except TooManyObjects as error:
        raise TooManyValues(str(error)) from None
    except ValueError as error:  # includes msgpack's errors and UnicodeDecodeError
        raise ProtocolViolation(f"invalid msgpack: {str(error) or type(error).__name__}") from None


def after_magic(payload: bytes, magic: str) -> tuple[Any, ...] | None:
    """Return the values that follow `magic` in a first frame, or None if the payload doesn't start with `magic`."""
    try:
        plain = unpack(payload)
    except ProtocolViolation:
        return None
    return plain[1:] if type(plain) is tuple and plain[:1] == (magic,) else None

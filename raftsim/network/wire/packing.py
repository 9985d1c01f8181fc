"""Converts plain data to msgpack and back, rejecting anything that isn't plain data."""

from collections.abc import Callable
from typing import Any

import msgpack

from raftsim.machine import packing
from raftsim.machine.decoder import decode, decode_trusted, with_empty_container
from raftsim.machine.value_count import MAX_VALUES, TooManyValues
from raftsim.raft.errors import ProtocolViolation


def pack(plain: Any) -> bytes:
    """Encode plain data as msgpack.

    Strings may contain lone surrogates, because unusual operator input must not stop a server.
    """
    packed: bytes
    try:
        packed = packing.pack(plain)
    except UnicodeEncodeError:  # only use the option when needed, since it doubles the cost of every string
        packed = msgpack.packb(plain, unicode_errors="surrogatepass")
    return packed


def unpack(payload: bytes) -> Any:
    """Decode msgpack that has at most MAX_VALUES values.

    Raises ProtocolViolation for anything other than None, booleans, numbers, strings, bytes, tuples, and dicts.
    """
    try:
        return decode(payload, is_frame=True)
    except ValueError as error:  # includes msgpack's errors and UnicodeDecodeError
        raise _violation(error) from None


def unpack_with_body[T](payload: bytes, read: Callable[[Any], T], path: tuple[int, ...], limited: bool = False) -> T:
    """Decode a record whose body, at the array indexes in `path`, is a state machine's query or result.

    The body is exempt from MAX_VALUES, but only once `read` has accepted the envelope around it. If `limited` is set,
    an oversized body is left empty instead. Raises ProtocolViolation.
    """
    if len(payload) <= MAX_VALUES:
        return read(unpack(payload))
    envelope = with_empty_container(payload, path)
    record = read(unpack(envelope))
    if envelope is payload:
        return record
    try:
        plain = decode(payload, is_frame=True) if limited else decode_trusted(payload)
    except TooManyValues:
        return record
    except ValueError as error:
        raise _violation(error) from None
    return read(plain)


def _violation(error: ValueError) -> ProtocolViolation:
    return ProtocolViolation(f"invalid msgpack: {str(error) or type(error).__name__}")


def after_magic(payload: bytes, magic: str) -> tuple[Any, ...] | None:
    """Return the values that follow `magic` in a first frame, or None if the payload doesn't start with `magic`."""
    try:
        plain = unpack(payload)
    except ProtocolViolation:
        return None
    return plain[1:] if type(plain) is tuple and plain[:1] == (magic,) else None

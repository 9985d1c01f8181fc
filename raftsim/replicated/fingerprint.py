"""A copy of a state that takes a fraction of a snapshot's time, so that a simulation can compare it after every call.

Equal fingerprints mean equal snapshots. The reverse isn't true, because a fingerprint has its sets in any order.
"""

from __future__ import annotations

from dataclasses import fields
from functools import lru_cache
from typing import Any, Final

import msgspec
from msgspec import inspect as types

from raftsim.replicated.hints import hints_of
from raftsim.replicated.values import Codec, codec_of, decode_collection, encode_collection, pack, to_builtins, unpack

_ENCODER: Final = msgspec.msgpack.Encoder(enc_hook=encode_collection)


def fingerprint(state: Any) -> bytes:
    """Raises TypeError, ValueError, or RecursionError if the state has a value that can't be stored."""
    values = {name: getattr(state, name) for name in _codecs(state.__class__)}
    for name in _fields_with_datetimes(state.__class__):
        values[name] = to_builtins(values[name])
    try:
        return _ENCODER.encode(values)
    except OverflowError:
        return pack(to_builtins(values))


def read_fingerprint(cls: type, data: bytes) -> dict[str, Any]:
    """Return the fields as a snapshot would have them. Raises ValueError if one doesn't match its hint.

    This doesn't build an instance of `cls`, whose `__post_init__` could hide a difference.
    """
    values = to_builtins(unpack(data))
    return {name: codec.normalize(values[name], exactly=False) for name, codec in _codecs(cls).items()}


def check_fingerprint(cls: type, data: bytes) -> None:
    """Raise an exception if the fields don't match their hints, or if `__post_init__` rejects them."""
    try:
        msgspec.msgpack.decode(data, type=cls, dec_hook=decode_collection)
    except TypeError, ValueError, msgspec.DecodeError:
        codec_of(cls).from_plain(to_builtins(unpack(data)))  # This is slower, but it also reads big integers.


@lru_cache(maxsize=1024)
def _codecs(cls: Any) -> dict[str, Codec]:
    return {field.name: codec_of(hints_of(cls)[field.name]) for field in fields(cls)}


@lru_cache(maxsize=1024)
def _fields_with_datetimes(cls: Any) -> list[str]:
    """Return the fields that need a slower conversion, because MessagePack's timestamps drop the UTC offset."""
    return [name for name, codec in _codecs(cls).items() if codec.shape.contains(types.DateTimeType, types.AnyType)]

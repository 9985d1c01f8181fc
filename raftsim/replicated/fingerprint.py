"""A copy of a state that takes a fraction of a snapshot's time, so that a simulation can compare it after every call.

Equal fingerprints mean equal snapshots, unless `exactness.py` refuses one. The reverse isn't true, because a
fingerprint has its sets in any order.
"""

from functools import lru_cache
from typing import Any, Final, cast

import msgspec
from msgspec import inspect as types

from raftsim.replicated.hints import field_hints_of
from raftsim.replicated.packing import encode_extra, pack, unpack
from raftsim.replicated.values import Codec, codec_of, decode_collection

_ENCODER: Final = msgspec.msgpack.Encoder(enc_hook=encode_extra)


def fingerprint(state: Any) -> bytes:
    """Raises TypeError, ValueError, or RecursionError if the state has a value that can't be stored."""
    values = {name: getattr(state, name) for name in _codecs(state.__class__)}
    for name, codec in _slow_codecs(state.__class__).items():
        values[name] = codec.to_draft(values[name])
    try:
        return _ENCODER.encode(values)
    except OverflowError:
        return pack({name: codec.to_draft(getattr(state, name)) for name, codec in _codecs(state.__class__).items()})


def read_fingerprint(cls: type, data: bytes) -> dict[str, Any]:
    """Return the fields as a snapshot would have them. Raises ValueError if one doesn't match its hint.

    This doesn't build an instance of `cls`, whose `__post_init__` could hide a difference.
    """
    values = unpack(data)
    normalized = {name: codec.normalize(values[name], exactly=False) for name, codec in _codecs(cls).items()}
    return cast("dict[str, Any]", unpack(pack(normalized)))


def check_fingerprint(cls: type, data: bytes) -> None:
    """Raise an exception if the fields don't match their hints, or if `__post_init__` rejects them."""
    try:
        msgspec.msgpack.decode(data, type=codec_of(cls).shape.msgspec_hint, dec_hook=decode_collection)
    except TypeError, ValueError, msgspec.DecodeError:
        codec_of(cls).from_plain(unpack(data))  # This is slower, but it also reads big integers.


@lru_cache(maxsize=1024)
def _codecs(cls: Any) -> dict[str, Codec]:
    return {name: codec_of(hint) for name, hint in field_hints_of(cls).items()}


@lru_cache(maxsize=1024)
def _slow_codecs(cls: Any) -> dict[str, Codec]:
    """Return the fields that need a conversion, because they may have tags, or a UTC offset that MessagePack drops."""
    kinds = types.DateTimeType, types.AnyType
    return {name: codec for name, codec in _codecs(cls).items() if codec.shape.contains(*kinds)}

"""Converts between plain data and MessagePack, with extensions for big integers and for tags."""

from collections import deque
from functools import cache, partial
from io import BytesIO
from typing import Any, Final

import msgpack
import msgspec

from raftsim.base.input.nesting import TooDeep
from raftsim.machine.value_count import check_value_count
from raftsim.replicated import tags

MAX_RECORD_VALUES: Final = 1 << 20  # Only a value whose type can't be split comes near this.
MAX_RECORD_DEPTH: Final = 1024  # msgpack's limit
MAX_TAG_DEPTH: Final = 150
_BIG_INTEGER: Final = 1  # the MessagePack extension for integers beyond 64 bits


def pack(plain: object) -> bytes:
    try:
        return _ENCODER.encode(plain)
    except OverflowError:
        packed: bytes = msgpack.packb(plain, default=_pack_extension)
        return packed


def unpack(data: bytes, *, allows_tags: bool = True) -> Any:
    """Decode the result of `pack`, with a typed value for each tag. Raises ValueError."""
    try:
        return (_decoder(0) if allows_tags else _DECODER_WITHOUT_TAGS).decode(data)
    except (msgspec.DecodeError, RecursionError, TypeError) as error:  # The two limits together can fill the stack.
        raise ValueError(str(error)) from None


def encode_collection(value: object) -> list[Any]:
    if not isinstance(value, deque):
        raise TypeError(f"an object of type {type(value).__name__} can't be stored")
    if value.maxlen is not None:
        raise TypeError("a deque's maxlen can't be stored")
    return list(value)


def _pack_extension(value: int | tags.Tagged) -> object:
    if isinstance(value, tags.Tagged):
        return msgpack.ExtType(tags.EXTENSION, value.data)
    return msgpack.ExtType(_BIG_INTEGER, value.to_bytes(value.bit_length() // 8 + 1, signed=True))


def encode_extra(value: object) -> object:
    """Convert what msgspec's MessagePack encoder doesn't know."""
    return (
        msgspec.msgpack.Ext(tags.EXTENSION, value.data) if isinstance(value, tags.Tagged) else encode_collection(value)
    )


@cache
def _decoder(enclosing_tags: int) -> msgspec.msgpack.Decoder[Any]:
    if enclosing_tags > MAX_TAG_DEPTH:
        raise TooDeep(MAX_TAG_DEPTH)
    return msgspec.msgpack.Decoder(ext_hook=partial(_unpack_extension, enclosing_tags))


def _unpack_extension(enclosing_tags: int, code: int, data: memoryview) -> object:
    if code == tags.EXTENSION:
        return tags.untagged(_decoder(enclosing_tags + 1).decode(within_limit(bytes(data))))
    if code != _BIG_INTEGER:
        raise ValueError(f"unsupported extension type {code}")
    return int.from_bytes(data, signed=True)


def _refuse_tags(code: int, data: memoryview) -> object:
    value = _unpack_extension(0, code, data)
    if code == tags.EXTENSION:
        raise tags.NeedsUpgrade(
            f"a {type(value).__name__} under `Any` can't be stored while a member runs raftsim 0.6.0. Upgrade it"
        )
    return value


def within_limit(record: bytes) -> bytes:
    """Return a record that's safe to decode, or raise ValueError."""
    if len(record) > MAX_RECORD_VALUES:  # Each value takes at least a byte.
        check_value_count(record, MAX_RECORD_VALUES)
    if len(record) > MAX_RECORD_DEPTH:  # msgspec only stops when the stack is full, but msgpack counts the levels.
        try:
            msgpack.Unpacker(BytesIO(record), max_buffer_size=len(record)).skip()
        except msgpack.StackError:
            raise TooDeep(MAX_RECORD_DEPTH) from None
        except msgpack.UnpackException:
            raise ValueError("a record is malformed") from None
    return record


_ENCODER: Final = msgspec.msgpack.Encoder(enc_hook=encode_extra)
_DECODER_WITHOUT_TAGS: Final = msgspec.msgpack.Decoder(ext_hook=_refuse_tags)

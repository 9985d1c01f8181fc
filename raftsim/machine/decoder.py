"""The MessagePack decoder for network input: every frame, and the built-in commands inside frames.

msgpack can turn each byte into a hundred bytes of objects, and it may allocate an array's declared length before it
reads any items. So data is only decoded once it's known to fit a memory limit, for one of these reasons:

1. It's too short to exceed the limit, and has no long array. This covers nearly all traffic.
2. It's a flat batch, such as a large Append.
3. `decoded_size.py` has measured it.
"""

from __future__ import annotations

from contextlib import suppress
from io import BytesIO
from itertools import islice
from typing import Any, Final, NoReturn

import msgpack

from raftsim.machine.decoded_size import check_decoded_size, starts_array

# These limit the memory for objects, excluding the contents of strings and bytes.
MAX_REQUEST_OBJECT_BYTES: Final = 32 << 20
# A server's message can contain any result of a state machine, so its limit also grows with its size.
MAX_MESSAGE_OBJECT_BYTES: Final = 64 << 20
MAX_EXPANSION: Final = 16

_WORST_EXPANSION: Final = 128  # Nested maps reach 96, and incomplete short arrays add up to 8 MiB.
SHORT_BYTES: Final = MAX_REQUEST_OBJECT_BYTES // _WORST_EXPANSION
_SHORT_MESSAGE_BYTES: Final = MAX_MESSAGE_OBJECT_BYTES // _WORST_EXPANSION
_SHORT_ARRAY: Final = 1024  # enough for the entries of a full Append
_FIXARRAY: Final = range(0x90, 0xA0)  # the first byte of an array of up to 15 items
_READ_BYTES: Final = 16 << 10
_FEW_TRIPLES: Final = 64
_BATCH_FIELDS: Final = 16
_BATCH_BYTES: Final = 2 << 20  # A longer Append has a single entry, so it's cheaper to measure than to copy.


def decode(data: bytes, is_frame: bool = False, from_server: bool = False) -> Any:
    """Decode plain data, with arrays as tuples.

    Unlike a command, a frame may contain lone surrogates and timestamps. `from_server` selects the higher limit.
    Raises TooManyObjects at the limit, and another ValueError if the data is malformed.
    """
    try:
        if len(data) <= (_SHORT_MESSAGE_BYTES if from_server else SHORT_BYTES):
            return msgpack.unpackb(
                data, use_list=False, max_array_len=_SHORT_ARRAY, max_ext_len=0, ext_hook=_reject_extension
            )
        if from_server and len(data) <= _BATCH_BYTES:
            return _decode_batch(data)
    except (ValueError, IndexError, StopIteration, msgpack.UnpackException):
        pass  # The data may still be valid.
    message_limit = max(MAX_MESSAGE_OBJECT_BYTES, MAX_EXPANSION * len(data))
    check_decoded_size(data, message_limit if from_server else MAX_REQUEST_OBJECT_BYTES)
    if is_frame:
        return decode_trusted(data)
    return msgpack.unpackb(data, use_list=False, max_ext_len=0, ext_hook=_reject_extension)


def decode_trusted(data: bytes) -> Any:
    """Decode a frame's payload without a limit. Use this for data that this process encoded. Raises ValueError."""
    # timestamp=1 decodes msgpack's only built-in extension as a float, so that the result is plain data.
    return msgpack.unpackb(
        data, use_list=False, unicode_errors="surrogatepass", timestamp=1, ext_hook=_reject_extension
    )


def decode_committed(data: bytes) -> Any:
    """Decode a command from the log without a limit. Raises ValueError.

    Every server must apply what an earlier release accepted, and duplicate map keys make a valid command of any size.
    """
    return msgpack.unpackb(data, use_list=False)


def leading_scalars(data: bytes) -> tuple[Any, ...]:
    """Return a short array's items, up to the first container. They identify a message that can't be decoded."""
    if data[0] not in _FIXARRAY:
        return ()
    unpacker = _scalar_unpacker(data[1:SHORT_BYTES])
    scalars = []
    with suppress(ValueError):
        for scalar in islice(unpacker, _FIXARRAY.index(data[0])):
            scalars.append(scalar)  # noqa: PERF402 - keeps the items before an exception
    return tuple(scalars)


def _decode_batch(data: bytes) -> tuple[Any, ...]:
    """Decode a short array whose items are scalars or short arrays of triples. Raises for any other shape."""
    unpacker = _scalar_unpacker(data)
    fields = tuple(
        _read_triples(unpacker) if starts_array(data[unpacker.tell()]) else unpacker.unpack()
        for _ in range(_read_length(unpacker, _BATCH_FIELDS))
    )
    if unpacker.tell() != len(data):
        raise ValueError("extra data")
    return fields


def _read_triples(unpacker: msgpack.Unpacker) -> tuple[Any, ...]:
    count = _read_length(unpacker, _SHORT_ARRAY)
    if count < _FEW_TRIPLES:
        raise ValueError("a few large triples are cheaper to measure than to copy")
    read_length = unpacker.read_array_header
    items = zip(unpacker, unpacker, unpacker, strict=False)
    triples = [next(items) for _ in range(count) if read_length() == 3]
    if len(triples) < count:
        raise ValueError("expected triples")
    return tuple(triples)


def _read_length(unpacker: msgpack.Unpacker, limit: int) -> int:
    length: int = unpacker.read_array_header()
    if length > limit:
        raise ValueError("the array is too long")
    return length


def _scalar_unpacker(data: bytes) -> msgpack.Unpacker:
    return msgpack.Unpacker(
        BytesIO(data),
        read_size=_READ_BYTES,
        use_list=False,
        max_array_len=0,
        max_map_len=0,
        max_ext_len=0,
        ext_hook=_reject_extension,
    )


def _reject_extension(code: int, _data: bytes) -> NoReturn:
    raise ValueError(f"unsupported extension type {code}")

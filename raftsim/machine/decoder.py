"""The MessagePack decoder for network input: every frame, and the built-in commands inside frames.

msgpack can turn each byte into a hundred bytes of objects, and it may allocate an array's declared length before it
reads any items. So `decode` only accepts up to MAX_VALUES values. Each value takes at least a byte, so nearly all
traffic is too short to need counting.
"""

from io import BytesIO
from typing import Any, Final, NoReturn

import msgpack

from raftsim.machine.value_count import FORMATS, MAX_VALUES, check_value_count

SHORT_ARRAY: Final = 1024  # enough for a full Append, while nested incomplete arrays allocate at most 8 MiB
_READ_BYTES: Final = 16 << 10
_EMPTY_ARRAY: Final = b"\x90"
_EMPTY_MAP: Final = b"\x80"


def decode(data: bytes, is_frame: bool = False) -> Any:
    """Decode plain data, with arrays as tuples.

    Unlike a command, a frame may contain lone surrogates and timestamps.
    Raises TooManyValues at the limit, and another ValueError if the data is malformed.
    """
    if len(data) > MAX_VALUES:
        check_value_count(data)
    else:
        try:
            return msgpack.unpackb(
                data, use_list=False, max_array_len=SHORT_ARRAY, max_ext_len=0, ext_hook=_reject_extension
            )
        except ValueError:  # The data may still be valid, if its arrays are as long as they claim.
            _check_complete(data)
    if is_frame:
        return decode_trusted(data)
    return msgpack.unpackb(data, use_list=False, max_ext_len=0, ext_hook=_reject_extension)


def decode_trusted(data: bytes) -> Any:
    """Decode a frame's payload without a limit. Use this for local or application data. Raises ValueError."""
    # timestamp=1 decodes msgpack's only built-in extension as a float, so that the result is plain data.
    return msgpack.unpackb(
        data, use_list=False, unicode_errors="surrogatepass", timestamp=1, ext_hook=_reject_extension
    )


def decode_committed(data: bytes) -> Any:
    """Decode a command from the log without a limit. Raises ValueError.

    Every server must apply what an earlier release accepted, and duplicate map keys make a valid command of any size.
    """
    return msgpack.unpackb(data, use_list=False)


def peek_tag(data: bytes, path: tuple[int, ...]) -> int | None:
    """Return the first byte in the array at `path`, or None if there isn't one. A record's tag fits in that byte."""
    try:
        offset: int = _unpacker_at(data, (*path, 0)).tell()
        return data[offset]
    except ValueError, IndexError, msgpack.OutOfData:
        return None


def with_empty_container(data: bytes, path: tuple[int, ...]) -> bytes:
    """Empty the array or map at `path`, a sequence of array indexes, without building any values.

    Returns `data` unchanged if it has no complete container there.
    """
    try:
        unpacker = _unpacker_at(data, path)
        start = unpacker.tell()
        values_per_item, _, _ = FORMATS[data[start]]
        if not values_per_item:
            return data
        unpacker.skip()
    except ValueError, IndexError, msgpack.OutOfData:
        return data
    empty = _EMPTY_ARRAY if values_per_item == 1 else _EMPTY_MAP
    return data[:start] + empty + data[unpacker.tell() :]


def _check_complete(data: bytes) -> None:
    try:
        _unpacker_at(data, ()).skip()
    except msgpack.OutOfData:
        raise ValueError("incomplete input") from None


def _unpacker_at(data: bytes, path: tuple[int, ...]) -> msgpack.Unpacker:
    """Return an unpacker positioned at `path`. Only scalars may come before it, so getting there is cheap."""
    unpacker = msgpack.Unpacker(BytesIO(data), read_size=_READ_BYTES)
    for index in path:
        if unpacker.read_array_header() <= index:
            raise IndexError(index)
        for _ in range(index):
            values_per_item, _, _ = FORMATS[data[unpacker.tell()]]
            if values_per_item:
                raise ValueError("expected a scalar")
            unpacker.skip()
    return unpacker


def _reject_extension(code: int, _data: bytes) -> NoReturn:
    raise ValueError(f"unsupported extension type {code}")

"""The checksummed frames in log and snapshot files: a header of three numbers, a payload, and padding to 8 bytes.

    u32  length of the payload, never 0
    u32  CRC-32 of the payload
    u32  CRC-32 of these two, the number of the file and the offset of the frame in it

The third number binds the header to its place. So a header is valid without its payload, and neither a file copied
over another nor a client's value that looks like a frame is taken for one. The number of a segment is its place among
the segments, that of a snapshot is its index.
"""

from __future__ import annotations

from struct import Struct
from typing import Final
from zlib import crc32

ALIGNMENT: Final = 8
_HEAD: Final = Struct("<III")
_BOUND: Final = Struct("<QQII")
HEAD_BYTES: Final = _HEAD.size


def frame_size(payload_bytes: int) -> int:
    """The size of a frame in the file."""
    return -(-(_HEAD.size + payload_bytes) // ALIGNMENT) * ALIGNMENT


def encode_frame(payload: bytes, number: int, offset: int) -> bytes:
    """The frame of `payload` at `offset` in the file `number`."""
    assert payload, "an empty frame would look like the end"
    length, crc = len(payload), crc32(payload)
    head = _HEAD.pack(length, crc, crc32(_BOUND.pack(number, offset, length, crc)))
    return (head + payload).ljust(frame_size(length), b"\0")


def decode_frame(data: bytes, number: int, offset: int, start: int = 0) -> memoryview | None:
    """The payload of the frame at this place, or None when the frame is incomplete or corrupt.

    `data` is the content of the file from `start` on.
    """
    head = _head(data, number, offset, start)
    if head is None:
        return None
    length, crc = head
    place = offset - start + _HEAD.size
    payload = memoryview(data)[place : place + length]
    return payload if len(payload) == length and crc32(payload) == crc else None


def announced(head: bytes, number: int, offset: int) -> int | None:
    """The length of the payload in the header `head` at this place; None when the header is not valid."""
    header = _head(head, number, offset, offset)
    return header[0] if header else None


def begun_between(data: bytes, number: int, start: int, end: int) -> bool:
    """Whether any frame header is at an offset in [start, end); `start` is a multiple of 8."""
    return any(_head(data, number, offset) is not None for offset in range(start, end, ALIGNMENT))


def _head(data: bytes, number: int, offset: int, start: int = 0) -> tuple[int, int] | None:
    if offset - start + _HEAD.size > len(data):
        return None
    length, crc, bound = _HEAD.unpack_from(data, offset - start)
    if length == 0 or bound != crc32(_BOUND.pack(number, offset, length, crc)):
        return None
    return length, crc

"""The checksummed frames that make up log and snapshot files.

A frame consists of a header, a payload, and padding to a multiple of 8 bytes. The header has three fields:

    u32  payload length, never 0
    u32  CRC-32 of the payload
    u32  CRC-32 of the first two fields, the file number, and the frame's offset in the file

The third field ties the header to its position. A header can therefore be validated without its payload, and neither a
file that was copied over another nor a client value that looks like a frame is mistaken for a valid frame. The file
number is the sequence number for a segment, and the log index for a snapshot.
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
    """Return the size of a frame on disk."""
    return -(-(_HEAD.size + payload_bytes) // ALIGNMENT) * ALIGNMENT


def encode_frame(payload: bytes, number: int, offset: int) -> bytes:
    """Encode `payload` as the frame at `offset` in file `number`."""
    assert payload, "an empty frame would look like the end of the data"
    length, crc = len(payload), crc32(payload)
    head = _HEAD.pack(length, crc, crc32(_BOUND.pack(number, offset, length, crc)))
    return (head + payload).ljust(frame_size(length), b"\0")


def decode_frame(data: bytes, number: int, offset: int, start: int = 0) -> memoryview | None:
    """Return the payload of the frame at `offset`, or None if the frame is incomplete or corrupt.

    `data` holds the file's contents starting at offset `start`.
    """
    head = _head(data, number, offset, start)
    if head is None:
        return None
    length, crc = head
    payload_start = offset - start + _HEAD.size
    payload = memoryview(data)[payload_start : payload_start + length]
    return payload if len(payload) == length and crc32(payload) == crc else None


def declared_length(head: bytes, number: int, offset: int) -> int | None:
    """Return the payload length declared by the header `head` at `offset`, or None if the header is invalid."""
    header = _head(head, number, offset, offset)
    return header[0] if header else None


def has_header_between(data: bytes, number: int, start: int, end: int) -> bool:
    """Return whether a valid frame header starts at any offset in [start, end). `start` must be a multiple of 8."""
    return any(_head(data, number, offset) is not None for offset in range(start, end, ALIGNMENT))


def _head(data: bytes, number: int, offset: int, start: int = 0) -> tuple[int, int] | None:
    if offset - start + _HEAD.size > len(data):
        return None
    length, crc, header_crc = _HEAD.unpack_from(data, offset - start)
    if length == 0 or header_crc != crc32(_BOUND.pack(number, offset, length, crc)):
        return None
    return length, crc

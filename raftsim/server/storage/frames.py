"""The checksummed frames that make up log and snapshot files.

A frame consists of a header, a payload, and padding to a multiple of 8 bytes. The header has three fields:

    u32  payload length, never 0
    u32  CRC-32 of the payload
    u32  CRC-32 of the first two fields, the file number, and the frame's offset in the file

The third field ties the header to its position. A header can therefore be validated without its payload, and neither a
file that was copied over another nor a client value that looks like a frame is mistaken for a valid frame. The file
number is the sequence number for a segment, and the log index for a snapshot.
"""

from struct import Struct
from typing import Final
from zlib import crc32

ALIGNMENT: Final = 8
_HEAD: Final = Struct("<III")
HEAD_BYTES: Final = 12
_pack_head: Final = _HEAD.pack
_pack_checked_fields: Final = Struct("<QQII").pack


def frame_size(payload_bytes: int) -> int:
    """Return the size of a frame on disk."""
    return -(-(HEAD_BYTES + payload_bytes) // ALIGNMENT) * ALIGNMENT


def encode_frame(payload: bytes, number: int, offset: int) -> bytes:
    """Encode `payload` as the frame at `offset` in file `number`."""
    assert payload, "an empty frame would look like the end of the data"
    padding = b"\0" * (frame_size(len(payload)) - HEAD_BYTES - len(payload))
    return b"".join([_encode_head(payload, number, offset), payload, padding])


def payload_of(frame: bytes, length: int, number: int, offset: int) -> bytes | None:
    """Return the payload of `frame`, which was read at `offset`, or None unless it's valid and has `length` bytes.

    This is faster than `decode_frame`, because the header doesn't have to be parsed.
    """
    payload = frame[HEAD_BYTES : HEAD_BYTES + length]
    return payload if len(payload) == length and frame.startswith(_encode_head(payload, number, offset)) else None


def decode_frame(data: bytes, number: int, offset: int, start: int = 0) -> memoryview | None:
    """Return the payload of the frame at `offset`, or None if the frame is incomplete or corrupt.

    `data` holds the file's contents starting at offset `start`.
    """
    head = _head(data, number, offset, start)
    if head is None:
        return None
    length, crc = head
    payload_start = offset - start + HEAD_BYTES
    payload = memoryview(data)[payload_start : payload_start + length]
    return payload if len(payload) == length and crc32(payload) == crc else None


def declared_length(head: bytes, number: int, offset: int) -> int | None:
    """Return the payload length declared by the header `head` at `offset`, or None if the header is invalid."""
    header = _head(head, number, offset, offset)
    return header[0] if header else None


def has_header_between(data: bytes, number: int, start: int, end: int) -> bool:
    """Return whether a valid frame header starts at any offset in [start, end). `start` must be a multiple of 8."""
    return any(_head(data, number, offset) is not None for offset in range(start, end, ALIGNMENT))


def _encode_head(payload: bytes, number: int, offset: int) -> bytes:
    length, crc = len(payload), crc32(payload)
    return _pack_head(length, crc, crc32(_pack_checked_fields(number, offset, length, crc)))


def _head(data: bytes, number: int, offset: int, start: int = 0) -> tuple[int, int] | None:
    if offset - start + HEAD_BYTES > len(data):
        return None
    length, crc, header_crc = _HEAD.unpack_from(data, offset - start)
    if length == 0 or header_crc != crc32(_pack_checked_fields(number, offset, length, crc)):
        return None
    return length, crc

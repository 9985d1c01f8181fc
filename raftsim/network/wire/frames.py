"""Frames: each payload follows its length, a four-byte big-endian number.

The length is checked before any byte of the payload is stored, so a false length cannot make the receiver use memory.
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from raftsim.network.wire.foreign_protocols import foreign_protocol
from raftsim.raft.errors import ProtocolViolation

_HEADER: Final = Struct(">I")
HEADER_BYTES: Final = _HEADER.size
MAX_FRAME_BYTES: Final = 32 << 20
MAX_FIRST_BYTES: Final = 16 << 10  # of a Hello or a discovery message: limits the memory that a stranger can use


def frame(payload: bytes) -> bytes:
    """The payload as a whole frame."""
    return _HEADER.pack(len(payload)) + payload


class FrameDecoder:
    """Splits a stream of bytes into payloads. The limit is small for strangers and can be raised later."""

    def __init__(self, max_frame_bytes: int = MAX_FRAME_BYTES) -> None:
        self.max_frame_bytes = max_frame_bytes
        self._buffer = bytearray()

    @property
    def in_frame(self) -> bool:
        """Whether the last frame is incomplete."""
        return bool(self._buffer)

    def feed(self, data: bytes) -> list[bytes]:
        """The payloads that `data` completes, in order. Raises ProtocolViolation for a frame longer than the limit."""
        buffer = self._buffer
        buffer += data
        payloads: list[bytes] = []
        start = 0
        while len(buffer) - start >= HEADER_BYTES:
            (length,) = _HEADER.unpack_from(buffer, start)
            if length > self.max_frame_bytes:
                too_long = f"a frame of {length} bytes exceeds the limit of {self.max_frame_bytes}"
                raise foreign_protocol(_HEADER.pack(length)) or ProtocolViolation(too_long)
            end = start + HEADER_BYTES + length
            if end > len(buffer):
                break
            payloads.append(bytes(buffer[start + HEADER_BYTES : end]))
            start = end
        del buffer[:start]
        return payloads

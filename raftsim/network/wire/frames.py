"""Length-prefixed frames, in which each payload follows its length as a four-byte big-endian integer.

The length is checked before the payload is buffered, so a bogus length can't make the receiver allocate memory.
"""

from struct import Struct
from typing import Final

from raftsim.network.wire.foreign_protocols import foreign_protocol
from raftsim.raft.errors import ProtocolViolation

_HEADER: Final = Struct(">I")
HEADER_BYTES: Final = _HEADER.size
MAX_FRAME_BYTES: Final = 32 << 20
# Maximum size of a Hello or discovery message, which caps the memory that an unidentified connection can use.
MAX_FIRST_BYTES: Final = 16 << 10


def frame(payload: bytes) -> bytes:
    """Return `payload` as a complete frame."""
    return _HEADER.pack(len(payload)) + payload


class FrameDecoder:
    """Splits a byte stream into payloads. The size limit starts small and is raised once the sender is identified."""

    def __init__(self, max_frame_bytes: int = MAX_FRAME_BYTES) -> None:
        self.max_frame_bytes = max_frame_bytes
        self._buffer = bytearray()

    @property
    def in_frame(self) -> bool:
        """Whether a partial frame is buffered."""
        return bool(self._buffer)

    @property
    def buffered_bytes(self) -> int:
        return len(self._buffer)

    def feed(self, data: bytes) -> list[bytes]:
        """Buffer `data` and return completed payloads in order. Raises ProtocolViolation if a frame is too large."""
        if self._buffer:
            self._buffer += data
            with memoryview(self._buffer) as view:  # Slicing the buffer itself would copy each payload twice.
                payloads, end = self._split(view)
            del self._buffer[:end]
            return payloads
        length = len(data) - HEADER_BYTES
        if 0 <= length <= self.max_frame_bytes and _HEADER.unpack_from(data)[0] == length:  # the most common case
            return [data[HEADER_BYTES:]]
        payloads, end = self._split(data)
        self._buffer += data[end:]
        return payloads

    def _split(self, data: bytes | memoryview) -> tuple[list[bytes], int]:
        """Return the complete payloads in `data`, and the offset that follows them."""
        payloads: list[bytes] = []
        size = len(data)
        start = 0
        while size - start >= HEADER_BYTES:
            (length,) = _HEADER.unpack_from(data, start)
            if length > self.max_frame_bytes:
                too_long = f"a frame of {length} bytes exceeds the limit of {self.max_frame_bytes}"
                raise foreign_protocol(_HEADER.pack(length)) or ProtocolViolation(too_long)
            end = start + HEADER_BYTES + length
            if end > size:
                break
            payloads.append(bytes(data[start + HEADER_BYTES : end]))
            start = end
        return payloads, start

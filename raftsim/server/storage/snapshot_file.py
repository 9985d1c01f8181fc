"""The snapshot file format, with its reader and writer.

    8 bytes  magic and format version
    frame    the snapshot's metadata, the checksum algorithm, and the block size
    frames   the state, in blocks of that size (the last may be shorter)
    frame    the trailer, with the length of the state and the CRC-32 of everything before this frame

Every block except the last has the same size, so the position of any part of the state can be computed. The trailer is
at the very end of the file, so truncation is detected immediately.
"""

import re
from collections.abc import Iterator
from functools import lru_cache
from struct import Struct
from typing import Final
from zlib import crc32

import msgpack

from raftsim.machine.packing import pack
from raftsim.raft.entry_serialization import meta_from_plain, meta_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import SnapshotMeta
from raftsim.server.storage import frames
from raftsim.server.storage.errors import CorruptSnapshot, StorageError
from raftsim.server.storage.files import Directory

FORMAT: Final = 1
CHECKSUM: Final = "crc32"
BLOCK_BYTES: Final = 256 << 10
SYNC_BYTES: Final = 4 << 20
_MAGIC: Final = b"raftsnp"
_PREFIX: Final = _MAGIC + bytes([FORMAT])
_TRAILER: Final = Struct("<QI")
_TRAILER_SIZE: Final = frames.frame_size(_TRAILER.size)
_NAME: Final = re.compile(r"(\d{10})-(\d{16})\.snap")


def name_of(term: int, index: int) -> str:
    return f"{term:010d}-{index:016d}.snap"


def parse_name(name: str) -> tuple[int, int] | None:
    """Return the (term, index) in a snapshot's filename, or None for any other filename."""
    match = _NAME.fullmatch(name)
    return (int(match[1]), int(match[2])) if match else None


class Writer:
    """Writes a snapshot to the file `name`. All methods can raise OSError."""

    def __init__(self, directory: Directory, name: str, meta: SnapshotMeta, block_bytes: int = BLOCK_BYTES) -> None:
        self.name = name
        self.meta = meta
        self.length = 0  # size of the state so far
        self._block_bytes = block_bytes
        self._buffer = bytearray()  # buffered state that doesn't fill a block yet
        self._crc = crc32(_PREFIX)
        self._offset = len(_PREFIX)
        self._unsynced = 0
        self._file = directory.create(name, 0)
        try:
            self._file.pwrite(_PREFIX, 0)
            self._put(pack((meta_to_plain(meta), CHECKSUM, block_bytes)))
        except BaseException:
            self._file.close()
            raise

    def write(self, data: bytes) -> None:
        """Append `data` to the state. It isn't durable until `finish` is called."""
        self.length += len(data)
        self._buffer += data
        if len(self._buffer) < self._block_bytes:
            return
        buffered = bytes(self._buffer)
        full_bytes = len(buffered) - len(buffered) % self._block_bytes
        for start in range(0, full_bytes, self._block_bytes):
            self._put(buffered[start : start + self._block_bytes])
        del self._buffer[:full_bytes]

    def finish(self) -> None:
        """Complete the file and make it durable under its current name."""
        if self._buffer:
            self._put(bytes(self._buffer))
        self._put(_TRAILER.pack(self.length, self._crc))
        self._file.sync()

    def close(self) -> None:
        """Close the file. It remains incomplete unless `finish` was called."""
        self._file.close()

    def _put(self, payload: bytes) -> None:
        frame = frames.encode_frame(payload, self.meta.index, self._offset)
        self._file.pwrite(frame, self._offset)
        self._offset += len(frame)
        self._crc = crc32(frame, self._crc)
        self._unsynced += len(frame)
        # Sync periodically, so that a concurrent log sync never waits for many dirty pages.
        if self._unsynced >= SYNC_BYTES:
            self._file.sync()
            self._unsynced = 0


class Reader:
    """Reads a snapshot file, verifying each block's checksum before returning it.

    Raises CorruptSnapshot for a corrupt file, StorageError for an unsupported format, and OSError on I/O errors.
    """

    def __init__(self, directory: Directory, term: int, index: int) -> None:
        name = name_of(term, index)
        self.path = f"{directory.path}/{name}"
        self._file = directory.open(name)
        try:
            self._size = self._file.size()
            self._check_prefix()
            self._blocks_start, self.meta, self._block_bytes = self._header(term, index)
            self._frame_bytes = frames.frame_size(self._block_bytes)
            self.length, self._crc = self._trailer(index)
        except BaseException:
            self._file.close()
            raise

    @property
    def digest(self) -> bytes:
        """The length and checksum, which tell this snapshot from another server's encoding of the same state."""
        return _TRAILER.pack(self.length, self._crc)

    def read(self, offset: int, max_bytes: int) -> bytes:
        """Return up to `max_bytes` of the state, starting at `offset`."""
        first = offset // self._block_bytes
        end = min(offset + max_bytes, self.length)
        end_block = -(-end // self._block_bytes)  # rounded up
        blocks = b"".join([self._block(number)[1] for number in range(first, end_block)])
        start = offset - first * self._block_bytes
        return blocks[start : start + max(0, end - offset)]

    def blocks(self) -> Iterator[bytes]:
        """Yield the entire state, then verify the checksum of the whole file."""
        crc = crc32(self._file.pread(self._blocks_start, 0))
        for number in range(-(-self.length // self._block_bytes)):
            frame, block = self._block(number)
            crc = crc32(frame, crc)
            yield block
        if crc != self._crc:
            raise CorruptSnapshot(self.path, self._size - _TRAILER_SIZE, "file checksum mismatch")

    def close(self) -> None:
        self._file.close()

    def _check_prefix(self) -> None:
        prefix = self._file.pread(len(_PREFIX), 0)
        if prefix[:-1] != _MAGIC:
            raise CorruptSnapshot(self.path, 0, "invalid magic number")
        if prefix != _PREFIX:
            raise StorageError(f"{self.path}: unsupported format {prefix[-1]}; this release reads only format {FORMAT}")

    def _header(self, term: int, index: int) -> tuple[int, SnapshotMeta, int]:
        offset = len(_PREFIX)
        frame, payload = self._frame(offset, index, "invalid header")
        try:
            header = _parse_header(payload)
        except (ValueError, ProtocolViolation) as error:
            raise CorruptSnapshot(self.path, offset, f"invalid header: {error}") from None
        if header is not None:
            meta, block_bytes = header
            if (meta.term, meta.index) == (term, index):
                return offset + len(frame), meta, block_bytes
        raise CorruptSnapshot(self.path, offset, "the header doesn't describe the snapshot in the filename")

    def _trailer(self, index: int) -> tuple[int, int]:
        offset = self._size - _TRAILER_SIZE
        _, payload = self._frame(offset, index, "invalid trailer")
        if len(payload) == _TRAILER.size:
            length, crc = _TRAILER.unpack(payload)
            full_blocks, remainder = divmod(length, self._block_bytes)
            blocks_size = full_blocks * self._frame_bytes + (frames.frame_size(remainder) if remainder else 0)
            if self._blocks_start + blocks_size == offset:
                return length, crc
        raise CorruptSnapshot(self.path, offset, "the trailer doesn't match the file size")

    def _block(self, number: int) -> tuple[bytes, bytes]:
        """Return a block's frame and its payload."""
        offset = self._blocks_start + number * self._frame_bytes
        length, frame_bytes = self._block_bytes, self._frame_bytes
        if (remaining := self.length - number * length) < length:
            length, frame_bytes = remaining, frames.frame_size(remaining)
        frame = self._file.pread(frame_bytes, offset)
        payload = frames.payload_of(frame, length, self.meta.index, offset)
        if payload is None:
            self._frame(offset, self.meta.index, "invalid data block")  # raises unless only the length is wrong
            raise CorruptSnapshot(self.path, offset, "a data block has the wrong length")
        return frame, payload

    def _frame(self, offset: int, index: int, error_reason: str) -> tuple[bytes, bytes]:
        """Return the frame at `offset` and its payload."""
        if offset > 0:
            length = frames.declared_length(self._file.pread(frames.HEAD_BYTES, offset), index, offset)
            if length is not None:
                frame = self._file.pread(frames.frame_size(length), offset)
                payload = frames.payload_of(frame, length, index, offset)
                if payload is not None:
                    return frame, payload
        raise CorruptSnapshot(self.path, max(0, offset), error_reason)


@lru_cache(maxsize=16)
def _parse_header(payload: bytes) -> tuple[SnapshotMeta, int] | None:
    """Return the metadata and block size, or None if `payload` isn't a header. Raises ValueError or ProtocolViolation.

    Recent results are cached, because a leader reopens a snapshot for every chunk that it sends.
    """
    match msgpack.unpackb(payload, use_list=False):
        case (plain, str(checksum), int(block_bytes)) if checksum == CHECKSUM and block_bytes > 0:
            return meta_from_plain(plain), block_bytes
    return None

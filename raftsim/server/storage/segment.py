"""A log segment file.

A segment consists of eight bytes of magic and format version, a header frame, the data frames, and then zeros up to the
end of the file. The first eight bytes are outside any frame, so that every future version can identify the file.

The header frame records where the log ended when the segment was created. This allows the segment to be checked against
its predecessor, and to be used with a snapshot after the predecessor has been removed. A segment gets its final name
only once it's complete, so a crash never leaves a segment without a header.
"""

import re
from dataclasses import dataclass
from typing import Final

import msgpack

from raftsim.machine.packing import pack
from raftsim.raft.entry_serialization import hard_from_plain, hard_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.storage import frames
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import REMEDY, DataLost, StorageError
from raftsim.server.storage.files import Directory, File, publish, read_file
from raftsim.server.storage.log_records import Position

FORMAT: Final = 1
SEGMENT_BYTES: Final = 8 << 20
CHECKSUM: Final = "crc32"
_MAGIC: Final = b"raftlog"
_PREFIX: Final = _MAGIC + bytes([FORMAT])
_NAME: Final = re.compile(r"(\d{10})\.wal")


def name_of(number: int) -> str:
    return f"{number:010d}.wal"


def number_of(name: str) -> int | None:
    match = _NAME.fullmatch(name)
    return int(match[1]) if match else None


class Segment:
    """The segment that is currently being written. `offset` is where its next frame goes."""

    def __init__(self, file: File, path: str, number: int, offset: int, size: int) -> None:
        self.path = path
        self.number = number
        self._file = file
        self._offset = offset
        self._size = size

    @classmethod
    def create(cls, directory: Directory, number: int, position: Position, *, size: int, room: int) -> Segment:
        """Durably create segment `number` with `size` bytes, or more if needed to fit a frame of `room` bytes."""
        header = (number, CHECKSUM, position.index, position.term, hard_to_plain(position.hard))
        content = _PREFIX + frames.encode_frame(pack(header), number, len(_PREFIX))
        size = max(size, len(content) + room)
        publish(directory, name_of(number), content, size)
        file = directory.open(name_of(number), writable=True)
        return cls(file, f"{directory.path}/{name_of(number)}", number, len(content), size)

    @property
    def end(self) -> End:
        """The position just past the last frame, which is durable."""
        return End(self.number, self._offset, self._size)

    def fits(self, frame_bytes: int) -> bool:
        return self._offset + frame_bytes <= self._size

    def append(self, payload: bytes) -> None:
        """Write one frame and make it durable."""
        frame = frames.encode_frame(payload, self.number, self._offset)
        self._file.pwrite(frame, self._offset)
        self._file.sync()
        self._offset += len(frame)

    def close(self) -> None:
        self._file.close()


@dataclass(slots=True)
class Image:
    """A segment's contents, loaded at startup and read frame by frame."""

    path: str
    number: int
    data: bytes
    position: Position  # the end of the log before this segment
    offset: int  # offset of the next frame to read
    last: int = 0  # offset of the most recently read frame, which may be the header

    @classmethod
    def read(cls, directory: Directory, number: int) -> Image:
        """Load a segment. Raises StorageError for an unrecognized file, a newer format, or a corrupt header."""
        path = f"{directory.path}/{name_of(number)}"
        data = read_file(directory, name_of(number))
        _check_prefix(data, path)
        image = cls(path, number, data, Position(), len(_PREFIX))
        header = image.next_payload()
        if header is None:
            raise image.damaged("invalid header")
        try:
            image.position = _parse_header(header, number)
        except (ValueError, ProtocolViolation) as error:
            raise image.damaged(f"invalid header: {error}", image.last) from None
        return image

    def next_payload(self) -> memoryview | None:
        """Return the next frame's payload, or None after the last valid frame."""
        payload = frames.decode_frame(self.data, self.number, self.offset)
        if payload is not None:
            self.last = self.offset
            self.offset = self.offset + frames.frame_size(len(payload))
        return payload

    def rest(self) -> int:
        """Return the number of bytes after the valid frames, excluding trailing zeros."""
        # Most of a segment is usually zeros, which are much faster to compare than to strip.
        if self.data.endswith(bytes(max(0, len(self.data) - self.offset))):
            return 0
        return len(self.data[self.offset :].rstrip(b"\0"))

    def frame_begun_later(self) -> bool:
        """Return whether there's a frame header beyond the end of the valid frames."""
        start, end = self.offset + frames.ALIGNMENT, self.offset + self.rest()
        return frames.has_header_between(self.data, self.number, start, end)

    def damaged(self, reason: str, offset: int | None = None) -> StorageError:
        """Return the error for data that was once durable but is now corrupt."""
        error_offset = self.offset if offset is None else offset
        return DataLost(f"{self.path}: corrupt at offset {error_offset}: {reason}. {REMEDY}")


def _parse_header(payload: memoryview, number: int) -> Position:
    match msgpack.unpackb(payload, use_list=False):
        case (int(claimed), str(checksum), int(index), int(term), hard) if claimed == number and checksum == CHECKSUM:
            return Position(index, term, hard_from_plain(hard))
    raise ValueError(f"expected segment number {number}, checksum {CHECKSUM!r}, and a log position")


def _check_prefix(data: bytes, path: str) -> None:
    if data[: len(_MAGIC)] != _MAGIC or len(data) < len(_PREFIX):
        raise DataLost(f"{path}: not a raftsim log segment; move it elsewhere if it doesn't belong here")
    if data[len(_MAGIC)] != FORMAT:
        raise StorageError(f"{path}: unsupported format {data[len(_MAGIC)]}; this release reads only format {FORMAT}")

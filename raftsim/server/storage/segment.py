"""One file of the log: eight bytes of magic and format version, a header frame, the frames, then zeros to the end.

The eight bytes are outside any frame, so that every later version can identify the file. The header frame has the end
of the log when the segment was created: the segment is checked against the one before it, and is usable without it,
with a snapshot, after that one was removed. A segment gets its name when it is complete, so a crash never leaves one
without a header.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

import msgpack

from raftsim.raft.entry_serialization import hard_from_plain, hard_to_plain
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.storage import frames
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import REMEDY, StorageError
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
    """The segment that is being written. `offset` is the place of its next frame."""

    def __init__(self, file: File, path: str, number: int, offset: int, size: int) -> None:
        self.path = path
        self.number = number
        self._file = file
        self._offset = offset
        self._size = size

    @classmethod
    def create(cls, directory: Directory, number: int, position: Position, *, size: int, room: int) -> Segment:
        """Create segment `number` with `size` bytes, or more if a frame of `room` bytes needs them. Durable."""
        header = (number, CHECKSUM, position.index, position.term, hard_to_plain(position.hard))
        content = _PREFIX + frames.encode_frame(msgpack.packb(header), number, len(_PREFIX))
        size = max(size, len(content) + room)
        publish(directory, name_of(number), content, size)
        file = directory.open(name_of(number), writable=True)
        return cls(file, f"{directory.path}/{name_of(number)}", number, len(content), size)

    @property
    def end(self) -> End:
        """The place behind the last frame, which is durable."""
        return End(self.number, self._offset, self._size)

    def fits(self, frame_bytes: int) -> bool:
        return self._offset + frame_bytes <= self._size

    def append(self, payload: bytes) -> None:
        """Write one frame; durable on return."""
        frame = frames.encode_frame(payload, self.number, self._offset)
        self._file.pwrite(frame, self._offset)
        self._file.sync()
        self._offset += len(frame)

    def close(self) -> None:
        self._file.close()


@dataclass(slots=True)
class Image:
    """The content of a segment when a server starts, read frame by frame."""

    path: str
    number: int
    data: bytes
    position: Position  # the end of the log before this segment
    offset: int  # offset of the next frame to read
    last: int = 0  # offset of the frame that was read last; the header counts

    @classmethod
    def read(cls, directory: Directory, number: int) -> Image:
        """Raises StorageError for a foreign file, a newer format or a damaged header."""
        path = f"{directory.path}/{name_of(number)}"
        data = read_file(directory, name_of(number))
        _check_prefix(data, path)
        image = cls(path, number, data, Position(), len(_PREFIX))
        header = image.next_payload()
        if header is None:
            raise image.damaged("its header is not valid")
        try:
            image.position = _parse_header(header, number)
        except (ValueError, ProtocolViolation) as error:
            raise image.damaged(f"its header is not valid: {error}", image.last) from None
        return image

    def next_payload(self) -> memoryview | None:
        """The payload of the next frame, or None after the last valid one."""
        payload = frames.decode_frame(self.data, self.number, self.offset)
        if payload is not None:
            self.last = self.offset
            self.offset = self.offset + frames.frame_size(len(payload))
        return payload

    def rest(self) -> int:
        """The number of bytes after the valid frames, without the zeros at the end."""
        return len(self.data[self.offset :].rstrip(b"\0"))

    def frame_begun_later(self) -> bool:
        """Whether there is a frame header after the end of the valid frames."""
        start, end = self.offset + frames.ALIGNMENT, self.offset + self.rest()
        return frames.begun_between(self.data, self.number, start, end)

    def damaged(self, reason: str, offset: int | None = None) -> StorageError:
        """The error for data that was durable once and is corrupt now."""
        at = self.offset if offset is None else offset
        return StorageError(f"{self.path}: damaged at offset {at}: {reason}. {REMEDY}")


def _parse_header(payload: memoryview, number: int) -> Position:
    match msgpack.unpackb(payload, use_list=False):
        case (int(claimed), str(checksum), int(index), int(term), hard) if claimed == number and checksum == CHECKSUM:
            return Position(index, term, hard_from_plain(hard))
    raise ValueError(f"it needs the number {number}, the checksum {CHECKSUM!r}, and where the log stood")


def _check_prefix(data: bytes, path: str) -> None:
    if data[: len(_MAGIC)] != _MAGIC or len(data) < len(_PREFIX):
        raise StorageError(f"{path}: not a raftsim log segment; move it away if it does not belong here")
    if data[len(_MAGIC)] != FORMAT:
        raise StorageError(f"{path}: format {data[len(_MAGIC)]}; this program reads format {FORMAT} only")

"""A marker file that records the durable end of the log, to distinguish lost entries from an unfinished write.

The marker is written after every sync of the log, but isn't synced itself. It therefore never points to a frame that
wasn't durable. If only the process crashes, it points to the last durable frame. The operating system flushes it within
seconds, so after power loss it may point to an earlier frame. It's synced when a new segment is started.

If the log has been marked as permanently unusable, the file also stores the reason.

Releases that predate this file delete it when they open the log, because its name has the suffix of a temporary file.
As a result, the marker is never older than entries that such a release has appended or replaced.
"""

from struct import Struct
from typing import Final, NamedTuple

from raftsim.server.storage import frames
from raftsim.server.storage.files import TEMPORARY, Directory, publish, read_file

FILE: Final = "durable-end" + TEMPORARY
_NUMBERS: Final = Struct("<QQQ")
_FRAME: Final = (0, 0)  # file number and offset of the marker's only frame; segments never use this number


class End(NamedTuple):
    """The log is durable up to `offset` in segment `number`, which is a file of `size` bytes.

    `refusal` explains why no server may start from the log, and is "" if the log is usable.
    """

    number: int = 0
    offset: int = 0
    size: int = 0
    refusal: str = ""


def read(directory: Directory) -> End:
    """Return the recorded end of the log in `directory`, or `End()` if there's no valid marker. Raises OSError."""
    if FILE in directory.names():
        payload = frames.decode_frame(read_file(directory, FILE), *_FRAME)
        if payload is not None and len(payload) >= _NUMBERS.size:
            number, offset, size = _NUMBERS.unpack_from(payload)
            return End(number, offset, size, bytes(payload[_NUMBERS.size :]).decode())
    return End()


def write(directory: Directory, end: End) -> None:
    """Durably replace the marker. Raises OSError."""
    publish(directory, FILE, _encode(end))


def _encode(end: End) -> bytes:
    return frames.encode_frame(_NUMBERS.pack(end.number, end.offset, end.size) + end.refusal.encode(), *_FRAME)


class DurableEnd:
    """The marker file of an open log that is durable up to `end`. All methods can raise OSError."""

    def __init__(self, directory: Directory, end: End) -> None:
        if FILE not in directory.names():
            write(directory, end)
        self._file = directory.open(FILE, writable=True)
        self.move(end)

    def move(self, end: End) -> None:
        self._file.note(_encode(end))

    def sync(self) -> None:
        self._file.sync()

    def close(self) -> None:
        self._file.close()

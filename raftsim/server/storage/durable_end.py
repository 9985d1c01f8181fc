"""The durable end of the log, in a file of its own: it tells a log that lost its end from an unfinished write.

The file is written after every sync of the log, without a sync of its own. So it never names a frame that was not
durable. If only the process ends, it names the last one. The operating system brings it to the disk within seconds;
after a power cut it may name an earlier frame. It is synced when a segment is begun and when the log is closed.

It also keeps the reason why no server may start from this log again.

Releases without this file remove it when they open the log, because of the end of its name. So it is never older than
entries that such a release has appended or replaced.
"""

from __future__ import annotations

from struct import Struct
from typing import Final, NamedTuple

from raftsim.server.storage import frames
from raftsim.server.storage.files import TEMPORARY, Directory, publish, read_file

FILE: Final = "durable-end" + TEMPORARY
_NUMBERS: Final = Struct("<QQQ")
_FRAME: Final = (0, 0)  # the number and the offset of the only frame in the file; no segment has this number


class End(NamedTuple):
    """The log is durable up to `offset` in the segment `number`, a file of `size` bytes.

    `refusal`: why no server may start from it; "" if it may.
    """

    number: int = 0
    offset: int = 0
    size: int = 0
    refusal: str = ""


def read(directory: Directory) -> End:
    """The end of the log in `directory`, as it was noted. `End()` if there is no valid file. Raises OSError."""
    if FILE in directory.names():
        payload = frames.decode_frame(read_file(directory, FILE), *_FRAME)
        if payload is not None and len(payload) >= _NUMBERS.size:
            number, offset, size = _NUMBERS.unpack_from(payload)
            return End(number, offset, size, bytes(payload[_NUMBERS.size :]).decode())
    return End()


def write(directory: Directory, end: End) -> None:
    """Replace the file; durable on return. Raises OSError."""
    publish(directory, FILE, _encode(end))


def _encode(end: End) -> bytes:
    return frames.encode_frame(_NUMBERS.pack(*end[:3]) + end.refusal.encode(), *_FRAME)


class DurableEnd:
    """The file of an open log, which is durable up to `end`. Methods raise OSError."""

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

"""Read input up to a size limit.

Pipes and devices don't report their size and may never end, so each function reads at most one byte past the limit.
"""

import errno
import sys
from io import BufferedIOBase
from os import PathLike
from typing import IO, Final

from raftsim.base.input import LimitExceeded

MAX_STREAM_BYTES: Final = 32 << 30  # for input that's never held in memory, such as logs and traces


class SizeBudget:
    """Limits the total size of input that's read in pieces. `what` describes the input in the message."""

    def __init__(self, what: str, max_bytes: int | None = None) -> None:
        self._what = what
        self._max_bytes = MAX_STREAM_BYTES if max_bytes is None else max_bytes
        self._size = 0

    def counted(self, data: bytes) -> bytes:
        """Return `data`, or raise LimitExceeded if it takes the total past the limit."""
        self._size += len(data)
        if self._size > self._max_bytes:
            raise LimitExceeded(f"{self._what} is larger than {_format_size(self._max_bytes)}")
        return data


def read_file(path: str | PathLike[str], max_bytes: int, what: str = "the file") -> bytes:
    """Return the contents of a file, pipe, or device. Raises OSError or LimitExceeded."""
    with open(path, "rb") as file:
        return read_stream(file, max_bytes, what)


def read_stdin(max_bytes: int, what: str = "the input") -> bytes:
    """Return the contents of standard input. Raises OSError or LimitExceeded."""
    if sys.stdin is None:
        raise OSError(errno.EBADF, "standard input is closed")
    return read_stream(sys.stdin.buffer, max_bytes, what)


def read_file_or_stdin(path: str, max_bytes: int) -> bytes:
    """Return the contents of a file, or of standard input if `path` is `-`. Raises OSError or LimitExceeded."""
    return read_stdin(max_bytes) if path == "-" else read_file(path, max_bytes)


def read_stream(stream: IO[bytes] | BufferedIOBase, max_bytes: int, what: str = "the file") -> bytes:
    """Return the rest of a buffered stream, which may decompress its data. Raises LimitExceeded."""
    return within_size(stream.read(max_bytes + 1), max_bytes, what)


def within_size(data: bytes, max_bytes: int, what: str = "the file") -> bytes:
    """Return `data`, or raise LimitExceeded if it's too large. `what` describes the data in the message."""
    if len(data) > max_bytes:
        raise LimitExceeded(f"{what} is larger than {_format_size(max_bytes)}")
    return data


def _format_size(size: int) -> str:
    for unit, unit_bytes in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if size % unit_bytes == 0:
            return f"{size // unit_bytes} {unit}"
    return f"{size} bytes"

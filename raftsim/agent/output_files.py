"""Blocking writes to the destinations of an agent's output.

These bypass Python's buffered files and logging handlers. The interpreter takes their locks when it exits, so a stalled
write would keep the process alive.
"""

import os
import select
import stat
from itertools import pairwise
from typing import Final

from raftsim.agent.config import LogFile

MAX_LOG_FILES: Final = 1000  # maximum number of rotated files, limited because every rotation renames all of them


class LineWriter:
    """Writes to a descriptor. If a write fails in the middle of a line, the next one starts a new line."""

    def __init__(self, fd: int) -> None:
        self.fd = fd
        self._line_end = b""

    def write(self, messages: list[bytes]) -> None:
        """Write the messages completely, however long that takes. Raises OSError."""
        if not messages:
            return
        remaining = memoryview(b"".join([self._line_end, *messages]))
        while remaining:
            try:
                count = os.write(self.fd, remaining)
            except BlockingIOError:  # The parent process made the descriptor nonblocking.
                select.select([], [self.fd], [])
                continue
            written, remaining = remaining[:count], remaining[count:]
            self._line_end = b"\n" if remaining and bytes(written[-1:]) != b"\n" else b""


class RotatingFile:
    """A log file that's rotated when it's full. Keeps `max_files` rotated files, or MAX_LOG_FILES. Raises OSError."""

    def __init__(self, settings: LogFile) -> None:
        self._path = settings.path.absolute()
        self._max_bytes = settings.max_bytes
        self._max_files = settings.max_files or MAX_LOG_FILES
        self._writer = self._open()

    def write(self, messages: list[bytes]) -> None:
        """Append the messages. A message is never split across files."""
        status = os.fstat(self._writer.fd)
        rotates = self._max_bytes > 0 and stat.S_ISREG(status.st_mode)
        size = status.st_size
        start = 0
        for index, message in enumerate(messages):
            if rotates and size > 0 and size + len(message) > self._max_bytes:
                self._writer.write(messages[start:index])
                self._rotate()
                size = 0
                start = index
            size += len(message)
        self._writer.write(messages[start:])

    def close(self) -> None:
        os.close(self._writer.fd)

    def _open(self) -> LineWriter:
        self._path.parent.mkdir(parents=True, exist_ok=True)
        return LineWriter(os.open(self._path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666))

    def _rotate(self) -> None:
        # Stop at the first unused name. A failed rotation leaves one, and its retries mustn't push out the older files.
        names = [str(self._path)]
        while len(names) <= self._max_files and os.path.lexists(names[-1]):
            names.append(f"{self._path}.{len(names)}")
        for name, next_name in reversed(list(pairwise(names))):
            os.replace(name, next_name)
        full, self._writer = self._writer, self._open()
        os.close(full.fd)

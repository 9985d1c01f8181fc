"""Blocking writes to the destinations of an agent's output.

These bypass Python's buffered files and logging handlers. The interpreter takes their locks when it exits, so a stalled
write would keep the process alive.
"""

import os
import select
import stat
from contextlib import suppress
from typing import Final

from raftsim.agent.config import LogFile

MAX_LOG_FILES: Final = 1000  # maximum number of rotated files, limited because every rotation renames all of them


def write_all(fd: int, messages: list[bytes]) -> None:
    """Write the messages completely, however long that takes. Raises OSError."""
    remaining = memoryview(b"".join(messages))
    while remaining:
        try:
            remaining = remaining[os.write(fd, remaining) :]
        except BlockingIOError:  # The parent process made the descriptor nonblocking.
            select.select([], [fd], [])


class RotatingFile:
    """A log file that's rotated when it's full. Keeps `max_files` rotated files, or MAX_LOG_FILES. Raises OSError."""

    def __init__(self, settings: LogFile) -> None:
        settings.path.parent.mkdir(parents=True, exist_ok=True)
        self._path = settings.path.absolute()
        self._max_bytes = settings.max_bytes
        self._max_files = settings.max_files or MAX_LOG_FILES
        self._fd = self._open()

    def write(self, messages: list[bytes]) -> None:
        """Append the messages. A message is never split across files."""
        status = os.fstat(self._fd)
        rotates = self._max_bytes > 0 and stat.S_ISREG(status.st_mode)
        size = status.st_size
        start = 0
        for index, message in enumerate(messages):
            if rotates and size > 0 and size + len(message) > self._max_bytes:
                write_all(self._fd, messages[start:index])
                self._rotate()
                size = 0
                start = index
            size += len(message)
        write_all(self._fd, messages[start:])

    def close(self) -> None:
        os.close(self._fd)

    def _open(self) -> int:
        return os.open(self._path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666)

    def _rotate(self) -> None:
        # If the previous rotation couldn't create a file, renaming again would only delete older logs.
        if self._path.exists():
            for number in range(self._max_files - 1, 0, -1):
                with suppress(FileNotFoundError):
                    os.replace(f"{self._path}.{number}", f"{self._path}.{number + 1}")
            os.replace(self._path, f"{self._path}.1")
        full_fd = self._fd
        self._fd = self._open()
        os.close(full_fd)

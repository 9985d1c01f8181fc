"""Locks a data directory for one process, with an advisory lock that is released when the process exits."""

from __future__ import annotations

import os
from pathlib import Path

from raftsim.base import system
from raftsim.server.storage.errors import StorageError

_PID_BYTES = 20


class Lock:
    def __init__(self, path: Path) -> None:
        """Take the lock and write our process id to the file. Raises OSError, and StorageError with the holder's id."""
        self._fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        try:
            system.fcntl.flock(self._fd, system.fcntl.LOCK_EX | system.fcntl.LOCK_NB)
            os.ftruncate(self._fd, 0)
            system.pwrite(self._fd, str(os.getpid()).encode(), 0)
        except BlockingIOError:
            holder = system.pread(self._fd, _PID_BYTES, 0).decode("ascii", "replace").strip()
            os.close(self._fd)
            raise StorageError(f"{path}: in use by process {holder or 'unknown'}") from None
        except BaseException:
            os.close(self._fd)
            raise

    def release(self) -> None:
        """The file stays: if it were removed, two processes could lock different files with the same name."""
        os.close(self._fd)

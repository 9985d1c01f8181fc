"""An advisory lock that reserves a data directory for one process, and is released when that process exits."""

import os
from contextlib import suppress
from pathlib import Path

from raftsim.base import system
from raftsim.base.forking import close_in_children
from raftsim.server.storage.errors import StorageError

_PID_BYTES = 20


class Lock:
    def __init__(self, path: Path) -> None:
        """Acquire the lock and write this process's ID to the file.

        Raises StorageError with the holder's process ID if the lock is already held, or OSError on other failures.
        """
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
        close_in_children(self, lambda lock: lock._fd)

    def release(self) -> None:
        """Release the lock, but keep the file.

        If the file were removed, two processes could end up locking different files with the same name.
        """
        fd, self._fd = self._fd, -1
        with suppress(OSError):  # A child that was just forked may not have closed its copy yet.
            system.fcntl.flock(fd, system.fcntl.LOCK_UN)
        os.close(fd)

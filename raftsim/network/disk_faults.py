"""Disk faults for a live server: real files that can be made to stall, run out of space, or return errors."""

import errno
import os
import time
from math import inf
from pathlib import PurePath
from random import Random
from threading import Condition

from raftsim.server.faults.delays import Delay
from raftsim.server.faults.file_faults import FileFaults
from raftsim.server.storage import disk_probe
from raftsim.server.storage.files import Directory, File
from raftsim.server.storage.layout import SNAPSHOTS


class DiskFaults(FileFaults):
    """The faults on one disk. They're set from the event loop and take effect in the disk threads.

    `sync` is the minimum duration of a sync, and `slow` says whether that delay counts as a fault. `save` is added to
    the time that it takes to store a snapshot. Stall deadlines use the monotonic clock.
    """

    def __init__(self) -> None:
        super().__init__()
        self.sync: Delay | None = None
        self.save: Delay | None = None
        self.slow = False
        self._rng = Random()
        self._free_bytes = inf  # free space in bytes
        self._stalled_until = -inf
        self._changed = Condition()

    def wrap(self, directory: Directory) -> Directory:
        """Return `directory`, wrapped so that these faults apply to it."""
        return _Directory(directory, self)

    def fill(self, free_bytes: float) -> None:
        """Limit the free space to `free_bytes`.

        Every write uses up space, even an overwrite. The log preallocates its files, so a disk that only counted new
        blocks would almost never fill up.
        """
        with self._changed:
            self._free_bytes = free_bytes

    def stall(self, until: float) -> None:
        """Block all operations until the given time."""
        with self._changed:
            self._stalled_until = until
            self._changed.notify_all()

    def begin(self, operation: str, path: str) -> None:
        """Apply faults before an operation that modifies the disk. Raises OSError if the operation is set to fail."""
        with self._changed:
            if self._stalled_until > time.monotonic():
                self.effect_count["stall"] += 1
            while (remaining_s := self._stalled_until - time.monotonic()) > 0:
                self._changed.wait(min(remaining_s, 3600.0))
        self.check(operation, path)

    def take(self, count: int) -> int:
        """Consume up to `count` bytes of free space, and return the number of bytes that fit."""
        with self._changed:
            taken = int(min(count, self._free_bytes))
            self._free_bytes -= taken
            self.effect_count["fill"] += int(taken < count)
            return taken

    def fits(self, count: int) -> bool:
        return count <= self._free_bytes

    def sync_took(self, seconds: float) -> None:
        """Stretch a sync that took `seconds` to its minimum duration, unless that changes in the meantime."""
        if (delay := self.sync) is not None:
            self.effect_count["slow"] += int(self.slow)
            with self._changed:
                self._changed.wait_for(lambda: self.sync != delay, max(0.0, delay.draw(self._rng) - seconds))

    def delay_save(self) -> None:
        """Delay the storing of a snapshot, unless that delay changes in the meantime."""
        if (delay := self.save) is not None:
            with self._changed:
                self._changed.wait_for(lambda: self.save != delay, delay.draw(self._rng))


class _File:
    """Implements `File` from `server/storage/files.py`."""

    def __init__(self, file: File, path: str, faults: DiskFaults) -> None:
        self._file = file
        self._path = path
        self._faults = faults
        self.size = file.size
        self.read = file.read
        self.pread = file.pread
        self.note = file.note  # never waits for the disk
        self.close = file.close

    def pwrite(self, data: bytes, offset: int) -> None:
        self._faults.begin("write", self._path)
        writable_bytes = self._faults.take(len(data))
        self._file.pwrite(data[:writable_bytes], offset)
        if writable_bytes < len(data):
            raise _full(self._path)

    def sync(self) -> None:
        self._faults.begin("sync", self._path)
        start = time.monotonic()
        self._file.sync()
        self._faults.sync_took(time.monotonic() - start)


class _Directory:
    """Implements `Directory` from `server/storage/files.py`."""

    def __init__(self, directory: Directory, faults: DiskFaults) -> None:
        self._directory = directory
        self._faults = faults
        self.path = directory.path
        self.names = directory.names

    def create(self, name: str, size: int) -> File:
        path = f"{self.path}/{name}"
        for operation in ("create", "write"):
            self._faults.begin(operation, path)
        # A probe replaces its last file, so watching a disk doesn't fill it.
        if not (self._faults.fits(size) if name == disk_probe.FILE else self._faults.take(size) == size):
            raise _full(path)
        return _File(self._directory.create(name, size), path, self._faults)

    def open(self, name: str, *, writable: bool = False) -> File:
        path = f"{self.path}/{name}"
        if writable:
            self._faults.begin("open", path)
        return _File(self._directory.open(name, writable=writable), path, self._faults)

    def rename(self, old: str, new: str) -> None:
        self._faults.begin("rename", f"{self.path}/{old}")
        if PurePath(self.path).name == SNAPSHOTS:  # A snapshot gets its name once it's complete.
            self._faults.delay_save()
        self._directory.rename(old, new)

    def remove(self, name: str) -> None:
        self._faults.begin("remove", f"{self.path}/{name}")
        self._directory.remove(name)

    def sync(self) -> None:
        self._faults.begin("sync", self.path)
        self._directory.sync()


def _full(path: str) -> OSError:
    return OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), path)

"""Disk faults of a live server: real files that stall, fill up, or return errors on request."""

from __future__ import annotations

import errno
import os
import time
from math import inf
from pathlib import Path
from random import Random
from threading import Condition

from raftsim.server.faults.delays import Delay
from raftsim.server.faults.file_faults import FileFaults
from raftsim.server.storage.files import Directory, File, OsDirectory


class DiskFaults(FileFaults):
    """The faults of one disk. The event loop sets them, the disk threads are affected by them.

    `sync`: the minimum duration of a sync; `slow`: whether it counts as a fault. The end of a stall is a time of the
    monotonic clock.
    """

    def __init__(self) -> None:
        super().__init__()
        self.sync: Delay | None = None
        self.slow = False
        self._rng = Random()
        self._room = inf  # free space in bytes
        self._stalled_until = -inf
        self._changed = Condition()

    def directory(self, path: Path) -> Directory:
        """The directory at `path`, subject to these faults."""
        return _Directory(OsDirectory(path), self)

    def fill(self, room: float) -> None:
        """Leave `room` bytes of free space.

        Every write uses some of it, even one that overwrites. The log preallocates its files, so a disk that counted
        only new blocks would hardly ever be full.
        """
        with self._changed:
            self._room = room

    def stall(self, until: float) -> None:
        """Block all operations until this time."""
        with self._changed:
            self._stalled_until = until
            self._changed.notify_all()

    def begin(self, operation: str, path: str) -> None:
        """Called before every operation that changes the disk. Raises OSError for an operation that is set to fail."""
        with self._changed:
            if self._stalled_until > time.monotonic():
                self.felt["stall"] += 1
            while (left := self._stalled_until - time.monotonic()) > 0:
                self._changed.wait(min(left, 3600.0))
        self.check(operation, path)

    def take(self, count: int) -> int:
        """Use up to `count` bytes of the free space. Returns the number of bytes that fit."""
        with self._changed:
            taken = int(min(count, self._room))
            self._room -= taken
            self.felt["fill"] += int(taken < count)
            return taken

    def sync_took(self, seconds: float) -> None:
        """Sleep until a sync that took `seconds` has reached its minimum duration."""
        if self.sync is not None:
            self.felt["slow"] += int(self.slow)
            time.sleep(max(0.0, self.sync.draw(self._rng) - seconds))


class _File:
    """Implements `File` of storage/files.py."""

    def __init__(self, file: File, path: str, faults: DiskFaults) -> None:
        self._file = file
        self._path = path
        self._faults = faults
        self.size = file.size
        self.read = file.read
        self.pread = file.pread
        self.note = file.note  # it waits for no disk
        self.close = file.close

    def pwrite(self, data: bytes, offset: int) -> None:
        self._faults.begin("write", self._path)
        fits = self._faults.take(len(data))
        self._file.pwrite(data[:fits], offset)
        if fits < len(data):
            raise _full(self._path)

    def sync(self) -> None:
        self._faults.begin("sync", self._path)
        began = time.monotonic()
        self._file.sync()
        self._faults.sync_took(time.monotonic() - began)


class _Directory:
    """Implements `Directory` of storage/files.py."""

    def __init__(self, directory: Directory, faults: DiskFaults) -> None:
        self._directory = directory
        self._faults = faults
        self.path = directory.path
        self.names = directory.names

    def create(self, name: str, size: int) -> File:
        path = f"{self.path}/{name}"
        for operation in ("create", "write"):
            self._faults.begin(operation, path)
        if self._faults.take(size) < size:
            raise _full(path)
        return _File(self._directory.create(name, size), path, self._faults)

    def open(self, name: str, *, writable: bool = False) -> File:
        path = f"{self.path}/{name}"
        if writable:
            self._faults.begin("open", path)
        return _File(self._directory.open(name, writable=writable), path, self._faults)

    def rename(self, old: str, new: str) -> None:
        self._faults.begin("rename", f"{self.path}/{old}")
        self._directory.rename(old, new)

    def remove(self, name: str) -> None:
        self._faults.begin("remove", f"{self.path}/{name}")
        self._directory.remove(name)

    def sync(self) -> None:
        self._faults.begin("sync", self.path)
        self._directory.sync()


def _full(path: str) -> OSError:
    return OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), path)

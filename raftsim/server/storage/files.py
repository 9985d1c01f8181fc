"""The files of the package `storage`: its errors, its operations on a disk, and the lock of a data directory."""

from __future__ import annotations

import errno
import gc
import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final, Protocol

from raftsim.base import system

# The errors of the package `storage`. A message is one line for the operator and names the file.

REMEDY: Final = (
    "What this server had promised to keep is lost, so it must not go on with what is left: move its data directory "
    "away and start it again. It comes back without a vote, and gets it back when the others have brought it up to date"
)


class StorageError(Exception):
    """The disk failed, or a server must not start from its content."""

    @classmethod
    def because(cls, path: str, error: OSError) -> StorageError:
        """The error of the operating system, with the file."""
        kind = NoSpace if error.errno in (errno.ENOSPC, errno.EDQUOT) else cls
        return kind(f"{error.filename or path}: {error.strerror or error}")


class NoSpace(StorageError):
    """The disk is full, or a quota is reached."""


class LogRefused(StorageError):
    """No server may start from this log, for a reason that was noted in it."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}. {REMEDY}")


class DamagedSnapshot(StorageError):
    """This snapshot is corrupt. An older one and the log may replace it."""

    def __init__(self, path: str, offset: int, reason: str) -> None:
        super().__init__(f"{path}: damaged at offset {offset}: {reason}")


@contextmanager
def explained(path: str) -> Iterator[None]:
    """Converts an OSError to a StorageError. `path` is named if the error has no file name."""
    try:
        yield
    except OSError as error:
        raise StorageError.because(path, error) from error


# The file port: all operations of this package on a disk, and their implementation for the operating system.
#
# The port is small so that tests can replace it by a disk in memory that loses unsynced data and fails on demand. Every
# method may raise OSError. The guarantee of a `Directory`: content is durable after `File.sync`, names are durable
# after `Directory.sync`, and nothing else is durable.

TEMPORARY: Final = ".tmp"
_CHUNK: Final = 1 << 20


class File(Protocol):
    def size(self) -> int:
        """The size in bytes."""

    def read(self) -> bytes:
        """The whole content."""

    def pread(self, count: int, offset: int) -> bytes:
        """Up to `count` bytes at `offset`; fewer at the end of the file."""

    def pwrite(self, data: bytes, offset: int) -> None:
        """Write all of `data` at `offset`."""

    def note(self, data: bytes) -> None:
        """Overwrite the beginning of the file, at most a sector, without a sync to follow.

        It survives the end of the process. A power cut may bring back what an earlier `note` or the last sync left.
        """

    def sync(self) -> None:
        """Make the content durable."""

    def close(self) -> None: ...


class Directory(Protocol):
    @property
    def path(self) -> str:
        """The path, for messages."""

    def names(self) -> list[str]:
        """The file names, sorted."""

    def create(self, name: str, size: int) -> File:
        """Create a file of `size` zeros, which are written to the disk. Replaces a file with this name."""

    def open(self, name: str, *, writable: bool = False) -> File: ...

    def rename(self, old: str, new: str) -> None:
        """Rename a file. Replaces a file with the new name."""

    def remove(self, name: str) -> None: ...

    def sync(self) -> None:
        """Make the names durable."""


def read_file(directory: Directory, name: str) -> bytes:
    """The whole content of the file `name`."""
    with closing(directory.open(name)) as file:
        return file.read()


def publish(directory: Directory, name: str, content: bytes, size: int = 0) -> None:
    """Create the file `name` with `content`, padded with zeros to `size`. A crash leaves the whole file or none."""
    with closing(directory.create(name + TEMPORARY, size)) as file:
        file.pwrite(content, 0)
        file.sync()
    directory.rename(name + TEMPORARY, name)
    directory.sync()


class OsFile:
    """An open file. Its errors have the file name."""

    def __init__(self, path: Path, flags: int) -> None:
        self._path = path
        self._fd = os.open(path, flags, 0o600)

    def size(self) -> int:
        with _naming(self._path):
            return os.fstat(self._fd).st_size

    def read(self) -> bytes:
        return self.pread(self.size(), 0)

    def pread(self, count: int, offset: int) -> bytes:
        with _naming(self._path):
            data: bytes = system.pread(self._fd, count, offset)
            while len(data) < count and (more := system.pread(self._fd, count - len(data), offset + len(data))):
                data += more
            return data

    def pwrite(self, data: bytes, offset: int) -> None:
        with _naming(self._path):
            written = system.pwrite(self._fd, data, offset)
            while written < len(data):  # a nearly full disk writes a part first and returns ENOSPC for the rest
                written += system.pwrite(self._fd, data[written:], offset + written)

    def note(self, data: bytes) -> None:
        self.pwrite(data, 0)

    def sync(self) -> None:
        with _naming(self._path):
            system.sync(self._fd, data_only=True)

    def close(self) -> None:
        os.close(self._fd)


class OsDirectory:
    """A directory of the operating system. If it is missing, it is created durably, with its parents.

    With `make` false nothing is created.
    """

    def __init__(self, path: Path, *, make: bool = True) -> None:
        self._path = path
        missing = [place for place in (path, *path.parents) if not place.exists()] if make else []
        for place in reversed(missing):
            place.mkdir(mode=0o700, exist_ok=True)
            _sync_names(place.parent)

    @property
    def path(self) -> str:
        return str(self._path)

    def names(self) -> list[str]:
        return sorted(os.listdir(self._path))

    def create(self, name: str, size: int) -> File:
        file = OsFile(self._path / name, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        try:
            for offset in range(0, size, _CHUNK):
                file.pwrite(bytes(min(_CHUNK, size - offset)), offset)
        except BaseException:
            file.close()
            raise
        return file

    def open(self, name: str, *, writable: bool = False) -> File:
        return OsFile(self._path / name, os.O_RDWR if writable else os.O_RDONLY)

    def rename(self, old: str, new: str) -> None:
        os.rename(self._path / old, self._path / new)

    def remove(self, name: str) -> None:
        os.remove(self._path / name)

    def sync(self) -> None:
        _sync_names(self._path)


@contextmanager
def _naming(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        error.filename = str(path)
        raise


def _sync_names(path: Path) -> None:
    fd = os.open(path, os.O_RDONLY)
    try:
        with _naming(path):
            system.sync(fd)
    finally:
        os.close(fd)


# Locks a data directory for one process, with an advisory lock that ends with the process.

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


# Pauses Python's garbage collector while a large state is loaded.


@contextmanager
def collector_paused() -> Iterator[None]:
    """Loading creates millions of objects and no garbage. The collector's scans would double the time."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()

"""The part of the file system port (file_system.py) that works within one directory, and its real implementation.

The port is small so that tests can replace it with an in-memory disk that loses unsynced data and fails on demand.
Every method can raise OSError. A `Directory` guarantees only that file contents are durable after `File.sync` and that
filenames are durable after `Directory.sync`.
"""

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final, Protocol

from raftsim.base import system
from raftsim.base.mount_points import LOST_AND_FOUND

TEMPORARY: Final = ".tmp"
_CHUNK: Final = 1 << 20


class File(Protocol):
    def size(self) -> int:
        """Return the size in bytes."""

    def read(self) -> bytes:
        """Return the entire contents."""

    def pread(self, count: int, offset: int) -> bytes:
        """Read `count` bytes at `offset`, or fewer at the end of the file."""

    def pwrite(self, data: bytes, offset: int) -> None:
        """Write all of `data` at `offset`."""

    def note(self, data: bytes) -> None:
        """Overwrite at most one sector at the start of the file, without syncing afterward.

        The data survives a process crash. After power loss, the file may revert to the contents from an earlier `note`
        or the last sync.
        """

    def sync(self) -> None:
        """Make the contents durable."""

    def close(self) -> None: ...


class Directory(Protocol):
    @property
    def path(self) -> str:
        """The path to show in messages."""

    def names(self) -> list[str]:
        """Return the filenames in sorted order."""

    def create(self, name: str, size: int) -> File:
        """Create a file and fill it by writing `size` zero bytes. Any existing file with this name is replaced."""

    def open(self, name: str, *, writable: bool = False) -> File: ...

    def rename(self, old: str, new: str) -> None:
        """Rename a file, replacing any existing file with the new name."""

    def remove(self, name: str) -> None: ...

    def sync(self) -> None:
        """Make the filenames durable."""


def read_file(directory: Directory, name: str) -> bytes:
    """Return the entire contents of the file `name`."""
    with closing(directory.open(name)) as file:
        return file.read()


def publish(directory: Directory, name: str, content: bytes, size: int = 0) -> None:
    """Atomically create the file `name` with `content`, zero-padded to `size`.

    A crash leaves either the complete file or no new file.
    """
    with closing(directory.create(name + TEMPORARY, size)) as file:
        file.pwrite(content, 0)
        file.sync()
    directory.rename(name + TEMPORARY, name)
    directory.sync()


def copy_files(source: Directory, target: Directory) -> None:
    """Durably replace the files in `target` with copies of the files in `source`. This isn't atomic."""
    for name in target.names():
        target.remove(name)
    for name in source.names():
        with closing(source.open(name)) as original, closing(target.create(name, 0)) as copy:
            for offset in range(0, original.size(), _CHUNK):
                copy.pwrite(original.pread(_CHUNK, offset), offset)
            copy.sync()
    target.sync()


class OsFile:
    """An open file whose errors include the filename."""

    def __init__(self, path: Path, flags: int) -> None:
        self._path = path
        self._fd = os.open(path, flags, 0o600)

    def size(self) -> int:
        with _with_filename(self._path):
            return os.fstat(self._fd).st_size

    def read(self) -> bytes:
        return self.pread(self.size(), 0)

    def pread(self, count: int, offset: int) -> bytes:
        with _with_filename(self._path):
            data: bytes = system.pread(self._fd, count, offset)
            while len(data) < count:
                more = system.pread(self._fd, count - len(data), offset + len(data))
                if not more:
                    break
                data += more
            return data

    def pwrite(self, data: bytes, offset: int) -> None:
        try:  # `_with_filename` is too slow for this method and `sync`, which every commit waits for
            written = system.pwrite(self._fd, data, offset)
            # A nearly full disk performs a short write first, and returns ENOSPC only for the rest.
            while written < len(data):
                written += system.pwrite(self._fd, data[written:], offset + written)
        except OSError as error:
            error.filename = str(self._path)
            raise

    def note(self, data: bytes) -> None:
        self.pwrite(data, 0)

    def sync(self) -> None:
        try:
            system.sync(self._fd, data_only=True)
        except OSError as error:
            error.filename = str(self._path)
            raise

    def close(self) -> None:
        os.close(self._fd)


class OsDirectory:
    """A directory on the real file system.

    A missing directory is created durably, along with its parents, unless `make` is false.
    """

    def __init__(self, path: Path, *, make: bool = True) -> None:
        self._path = path
        missing = [directory for directory in (path, *path.parents) if not directory.exists()] if make else []
        for directory in reversed(missing):
            directory.mkdir(mode=0o700, exist_ok=True)
            _sync_names(directory.parent)

    @property
    def path(self) -> str:
        return str(self._path)

    def names(self) -> list[str]:
        return sorted(name for name in os.listdir(self._path) if name != LOST_AND_FOUND)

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
def _with_filename(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        error.filename = str(path)
        raise


def _sync_names(path: Path) -> None:
    fd = os.open(path, os.O_RDONLY)
    try:
        with _with_filename(path):
            system.sync(fd)
    finally:
        os.close(fd)

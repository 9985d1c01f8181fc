"""The file system port, through which an agent reaches its configuration and data, and its real implementation.

`files.py` has the operations within one directory. `sim/simulated_file_system.py` implements this port in memory.
"""

import os
import shutil
from pathlib import Path
from tempfile import TemporaryFile
from typing import BinaryIO, Final, Protocol, cast

from raftsim.base import system
from raftsim.base.mount_points import is_mount_point
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.files import Directory, OsDirectory


class HeldLock(Protocol):
    def release(self) -> None: ...


class FileSystem(Protocol):
    """A host's files. Every method can raise OSError.

    Creating, renaming, or removing a name is durable only after a sync of the directory that contains the name.
    """

    def exists(self, path: Path) -> bool: ...

    def is_dir(self, path: Path) -> bool: ...

    def is_file(self, path: Path) -> bool: ...

    def is_symlink(self, path: Path) -> bool: ...

    def is_mount_point(self, path: Path) -> bool: ...

    def directory(self, path: Path, *, make: bool = True) -> Directory:
        """Return a directory. Unless `make` is false, a missing one is created durably, along with its parents."""

    def make_directory(self, path: Path) -> None:
        """Create a private directory if it's missing, without a sync. New parents get the default permissions."""

    def read(self, path: Path, max_bytes: int | None = None) -> bytes:
        """Return up to `max_bytes` from the start of a file, which may be a pipe."""

    def write(self, path: Path, content: bytes) -> None:
        """Create or overwrite a file with the default permissions, and sync its contents."""

    def rename(self, source: Path, target: Path) -> None:
        """Atomically move a file or a directory. Fails with EXDEV across a mount point, and with EBUSY on one."""

    def remove_tree(self, path: Path) -> None:
        """Remove a directory and everything in it. This isn't atomic."""

    def lock(self, path: Path) -> HeldLock:
        """Lock a file until it's released or the process exits. Raises StorageError if it's already locked."""

    def temporary_file(self) -> BinaryIO:
        """Create a file without a name, which disappears when it's closed or the process exits."""


class OsFileSystem:
    """The real file system."""

    def exists(self, path: Path) -> bool:
        return path.exists()

    def is_dir(self, path: Path) -> bool:
        return path.is_dir()

    def is_file(self, path: Path) -> bool:
        return path.is_file()

    def is_symlink(self, path: Path) -> bool:
        return path.is_symlink()

    def is_mount_point(self, path: Path) -> bool:
        return is_mount_point(path)

    def directory(self, path: Path, *, make: bool = True) -> Directory:
        return OsDirectory(path, make=make)

    def make_directory(self, path: Path) -> None:
        path.mkdir(mode=0o700, parents=True, exist_ok=True)

    def read(self, path: Path, max_bytes: int | None = None) -> bytes:
        with path.open("rb") as file:
            return file.read(max_bytes)

    def write(self, path: Path, content: bytes) -> None:
        with path.open("wb") as file:
            file.write(content)
            file.flush()
            system.sync(file.fileno())

    def rename(self, source: Path, target: Path) -> None:
        os.rename(source, target)

    def remove_tree(self, path: Path) -> None:
        shutil.rmtree(path)

    def lock(self, path: Path) -> HeldLock:
        return Lock(path)

    def temporary_file(self) -> BinaryIO:
        return cast("BinaryIO", TemporaryFile())  # On Windows, TemporaryFile returns a wrapper.


OS_FILES: Final[FileSystem] = OsFileSystem()

"""Implement the file system port on a simulated disk, so that a whole agent can lose power at any operation.

There are no permissions or links, and the working directory is the root.
"""

import errno
import posixpath
from contextlib import closing
from io import BytesIO
from pathlib import Path
from typing import Any, Final

from raftsim.server.storage.errors import StorageError
from raftsim.sim.simulated_files import Inode, PowerCut, SimDirectory, SimFiles, os_error

TEMPORARY_PATH: Final = "<temporary file>"


class SimLock:
    """A held lock. If its process was killed, releasing it doesn't affect a later holder."""

    def __init__(self, disk: SimFiles, directory: SimDirectory, name: str) -> None:
        self._locked = disk.locked
        self._inode = directory.inodes[name]
        if self._inode in self._locked:
            raise StorageError(f"{directory.path}/{name}: in use by process unknown")
        self._locked.add(self._inode)

    def release(self) -> None:
        self._locked.remove(self._inode)


class SimTemporaryFile(BytesIO):
    """An unnamed file, whose writes can fail or lose power. It must fit in the free space, but doesn't reduce it."""

    def __init__(self, disk: SimFiles) -> None:
        super().__init__()
        self._disk = disk
        disk.step("create", TEMPORARY_PATH)
        disk.check("create", TEMPORARY_PATH)

    def write(self, data: Any, /) -> int:
        disk = self._disk
        disk.check("write", TEMPORARY_PATH)
        if self.tell() + len(data) > disk.room(Inode()):
            disk.effect_count["fill"] += 1
            raise os_error(errno.ENOSPC, TEMPORARY_PATH)
        if disk.spend("write", TEMPORARY_PATH, len(data)) < len(data):
            disk.effect_count["cut_power"] += 1
            raise PowerCut
        return super().write(data)


class SimFileSystem:
    """A host's files. Implements `FileSystem` from `server/storage/file_system.py`.

    Inject faults through `disk`. Call `disk.restarted` after a kill, which keeps unsynced data and names, or
    `disk.crash` after power loss, which may lose them. Both release all locks.
    """

    def __init__(self) -> None:
        self.disk = SimFiles()
        self.disk.directory("")

    def mount(self, path: Path) -> None:
        """Mount an empty volume at `path`. Nothing can be renamed into or out of it."""
        self.directory(path)
        self.disk.directory(_disk_path(path))

    def exists(self, path: Path) -> bool:
        return self.is_dir(path) or self.is_file(path)

    def is_dir(self, path: Path) -> bool:
        try:
            self._find(path)
        except OSError:
            return False
        return True

    def is_file(self, path: Path) -> bool:
        return self.is_dir(path.parent) and path.name in self._find(path.parent).inodes and not self.is_dir(path)

    def is_symlink(self, path: Path) -> bool:  # noqa: ARG002 - links aren't simulated
        return False

    def is_mount_point(self, path: Path) -> bool:
        return self.is_dir(path) and self._find(path).volume != self._find(path.parent).volume

    def directory(self, path: Path, *, make: bool = True) -> SimDirectory:
        if make and not self.exists(path):
            parent = self.directory(path.parent)
            parent.make_directory(path.name)
            parent.sync()
        return self._find(path)

    def make_directory(self, path: Path) -> None:
        if not self.exists(path.parent):
            self.make_directory(path.parent)
        if not self.is_dir(path):
            self._find(path.parent).make_directory(path.name)

    def read(self, path: Path, max_bytes: int | None = None) -> bytes:
        with closing(self._find(path.parent).open(path.name)) as file:
            return file.read()[:max_bytes]

    def write(self, path: Path, content: bytes) -> None:
        with closing(self._find(path.parent).create(path.name, 0)) as file:
            file.pwrite(content, 0)
            file.sync()

    def rename(self, source: Path, target: Path) -> None:
        if _disk_path(target).startswith(f"{_disk_path(source)}/"):
            raise os_error(errno.EINVAL, _disk_path(source))
        if self.is_mount_point(source):
            raise os_error(errno.EBUSY, _disk_path(source))
        self._find(source.parent).move(source.name, self._find(target.parent), target.name)

    def remove_tree(self, path: Path) -> None:
        directory = self._find(path)
        for name in directory.names():
            if self.is_dir(path / name):
                self.remove_tree(path / name)
            else:
                directory.remove(name)
        self._find(path.parent).remove_directory(path.name)

    def lock(self, path: Path) -> SimLock:
        directory = self._find(path.parent)
        file = directory.open(path.name, writable=True) if self.exists(path) else directory.create(path.name, 0)
        file.close()
        return SimLock(self.disk, directory, path.name)

    def temporary_file(self) -> SimTemporaryFile:
        return SimTemporaryFile(self.disk)

    def _find(self, path: Path) -> SimDirectory:
        return self.disk.find(_disk_path(path))


def _disk_path(path: Path) -> str:
    """Return an absolute path that is the same on every platform. The root is the empty string."""
    return posixpath.normpath(f"/{path.relative_to(path.anchor).as_posix()}").rstrip("/")

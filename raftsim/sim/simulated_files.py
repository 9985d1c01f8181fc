"""Implement the storage file interface in memory, with data loss, torn writes, I/O errors, and ineffective syncs.

Written data becomes durable only after a sync. Until then, power loss preserves an arbitrary subset of the written
pages, plus part of one more page. Likewise, directory entries become durable when the directory is synced, and until
then power loss preserves a prefix of the changes. After a failed sync, pages are marked clean even though they never
reached the disk (B40). If only the process crashes, the next process still sees everything that was written.

Syncing a directory doesn't make its own name durable, and losing that name loses everything below it. A rename between
two directories is atomic, as on a journaling file system, so power loss preserves it in both or in neither.
"""

import errno
import os
from collections.abc import Callable
from random import Random
from typing import Final

from raftsim.server.faults.file_faults import FileFaults
from raftsim.server.storage.files import Directory, File

PAGE: Final = 64
ENDLESS: Final = 1 << 40  # bytes


class PowerCut(Exception):
    """Power was lost in the middle of an operation. All subsequent operations raise this exception too."""


def os_error(number: int, path: str) -> OSError:
    return OSError(number, os.strerror(number), path)


class Inode:
    """A file's contents. `cached` is what programs read, and `durable` is what has reached the disk.

    A subdirectory's inode has a `directory` instead of contents.
    """

    __slots__ = ("cached", "directory", "dirty", "durable", "note")

    def __init__(self, directory: SimDirectory | None = None) -> None:
        self.directory = directory
        self.cached = bytearray()
        self.durable = bytearray()
        self.dirty: set[int] = set()
        self.note = b""  # the prefix of `cached` that `File.note` has written since the last sync

    def write(self, data: bytes, offset: int) -> None:
        end = offset + len(data)
        if offset == len(self.cached):
            self.cached += data
        else:
            _grow(self.cached, end)
            self.cached[offset:end] = data
        for page in range(offset // PAGE, -(-end // PAGE)):
            self.dirty.add(page)

    def flush(self, pages: set[int]) -> None:
        if len(pages) * PAGE >= len(self.cached) >= len(self.durable):  # every page, as for a new file
            self.durable = bytearray(self.cached)
            return
        _grow(self.durable, len(self.cached))
        for page in pages:
            self.durable[page * PAGE : (page + 1) * PAGE] = self.cached[page * PAGE : (page + 1) * PAGE]

    def flush_note(self) -> None:
        if self.note:
            self.durable[: len(self.note)] = self.note
            self.note = b""

    def lose(self) -> None:
        self.cached = bytearray(self.durable)
        self.dirty.clear()
        self.note = b""

    def tear(self, rng: Random) -> None:
        """Persist a random subset of the dirty pages, plus the beginning of one more."""
        surviving = {page for page in sorted(self.dirty) if rng.random() < 0.5}
        torn = rng.choice(sorted(self.dirty)) if self.dirty else None
        if self.dirty and rng.random() < 0.9:
            self.flush(surviving)
        if torn is not None and torn not in surviving and len(self.durable) == len(self.cached):
            start = torn * PAGE
            end = start + rng.randrange(PAGE)
            self.durable[start:end] = self.cached[start:end]


def _grow(content: bytearray, size: int) -> None:
    """Append zeros until `content` has at least `size` bytes."""
    if len(content) < size:
        content.extend(bytes(size - len(content)))


class SimFile(File):
    """An open simulated file."""

    __slots__ = ("_files", "_inode", "_path")

    def __init__(self, directory: SimDirectory, name: str) -> None:
        self._files = directory.files
        self._path = f"{directory.path}/{name}"
        self._inode = directory.inodes[name]
        self._files.open_files += 1

    def size(self) -> int:
        return len(self._inode.cached)

    def read(self) -> bytes:
        return bytes(self._inode.cached)

    def pread(self, count: int, offset: int) -> bytes:
        return bytes(self._inode.cached[offset : offset + count])

    def pwrite(self, data: bytes, offset: int) -> None:
        files = self._files
        files.check("write", self._path)
        if files.misdirect_bytes:
            offset += files.misdirect_bytes
            files.effect_count["misdirect"] += int(files.misdirect_bytes > 0)
            files.misdirect_bytes = 0
        fits = data if files.capacity == ENDLESS else data[: max(0, files.room(self._inode) - offset)]
        allowed = files.spend("write", self._path, len(fits))
        self._inode.write(fits if allowed == len(fits) else fits[:allowed], offset)
        if allowed < len(fits):
            files.effect_count["cut_power"] += 1
            raise PowerCut
        if len(fits) < len(data):
            files.effect_count["fill"] += 1
            raise os_error(errno.ENOSPC, self._path)

    def note(self, data: bytes) -> None:
        """Overwrite the start of the file. This isn't a disk operation, so faults and power loss can't interrupt it."""
        self._inode.cached[: len(data)] = data
        self._inode.note = data

    def sync(self) -> None:
        files, dirty = self._files, self._inode.dirty
        files.step("sync", self._path)
        try:
            files.check("sync", self._path)
        except OSError:
            dirty.clear()
            raise
        files.syncs += 1
        if files.lying:
            files.effect_count["lie"] += 1
        else:
            self._inode.flush(dirty)
            self._inode.flush_note()
            dirty.clear()

    def close(self) -> None:
        self._files.open_files -= 1


class SimDirectory(Directory):
    """A simulated directory. `volume` is the path of the mount point that it's under."""

    def __init__(self, files: SimFiles, path: str, volume: str) -> None:
        self.files = files
        self.volume = volume
        self._path = path
        self.inodes: dict[str, Inode] = {}
        self._names: list[dict[str, Inode]] = [{}]  # the durable entries, then the entries after each later change
        self._durable_version = 0

    @property
    def path(self) -> str:
        return self._path

    def names(self) -> list[str]:
        return sorted(self.inodes)

    def create(self, name: str, size: int) -> SimFile:
        self._change("create", name)
        self._must_not_be_directory(name)
        self.inodes[name] = Inode()
        self._changed()
        file = SimFile(self, name)
        try:
            file.pwrite(bytes(size), 0)
        except OSError:
            file.close()
            raise
        return file

    def open(self, name: str, *, writable: bool = False) -> SimFile:
        self._must_exist(name)
        self._must_not_be_directory(name)
        if writable:
            self.files.check("open", f"{self.path}/{name}")
        return SimFile(self, name)

    def rename(self, old: str, new: str) -> None:
        self.move(old, self, new)

    def remove(self, name: str) -> None:
        self._change("remove", name)
        self._must_exist(name)
        self._must_not_be_directory(name)
        del self.inodes[name]
        self._changed()

    def sync(self) -> None:
        self.files.step("sync", self.path)
        self.files.check("sync", self.path)
        if not self.files.lying:
            self.files.persist_moves_of(self)
            self._persist_entries()

    # Subdirectories

    def subdirectory(self, name: str) -> SimDirectory:
        self._must_exist(name)
        directory = self.inodes[name].directory
        if directory is None:
            raise os_error(errno.ENOTDIR, f"{self.path}/{name}")
        directory._path = f"{self.path}/{name}"  # It or one of its parents may have been renamed.
        return directory

    def make_directory(self, name: str) -> None:
        self._change("create", name)
        if name in self.inodes:
            raise os_error(errno.EEXIST, f"{self.path}/{name}")
        self.inodes[name] = Inode(SimDirectory(self.files, f"{self.path}/{name}", self.volume))
        self._changed()

    def remove_directory(self, name: str) -> None:
        self._change("remove", name)
        self._must_be_empty_directory(name)
        del self.inodes[name]
        self._changed()

    def move(self, old: str, target: SimDirectory, new: str) -> None:
        """Move a file or a subdirectory into `target`, under the name `new`."""
        self._change("rename", old)
        if target.volume != self.volume:
            raise os_error(errno.EXDEV, f"{self.path}/{old}")
        self._must_exist(old)
        if self.inodes[old].directory is None:
            target._must_not_be_directory(new)
        elif new in target.inodes:
            target._must_be_empty_directory(new)
        target.inodes[new] = self.inodes.pop(old)
        self._changed()
        if target != self:
            target._changed()
            self.files.unsynced_moves.append({self: self.version, target: target.version})

    @property
    def used_bytes(self) -> int:
        own = sum(len(inode.cached) for inode in self.inodes.values())
        return own + sum(directory.used_bytes for directory in self._subdirectories())

    # Durability

    @property
    def version(self) -> int:
        """The number of changes to the entries so far."""
        return self._durable_version + len(self._names) - 1

    def take_files_of(self, other: SimDirectory) -> None:
        """Replace this directory's files atomically and durably, without a disk operation that could fail."""
        self.inodes = dict(other.inodes)
        self._changed()
        self._persist_entries()

    def persist(self, version: int) -> None:
        """Make the changes up to and including `version` durable."""
        self._names = self._names[version - self._durable_version :]
        self._durable_version = version

    def discard(self, version: int) -> None:
        """Keep `version` and all later changes from surviving the next call to `lose_power`."""
        self._names = self._names[: version - self._durable_version]

    @property
    def clean(self) -> bool:
        if len(self._names) > 1 or any(inode.dirty for inode in self.inodes.values()):
            return False
        return all(directory.clean for directory in self._subdirectories())

    def lose_power(self, choose: Callable[[list[dict[str, Inode]]], dict[str, Inode]]) -> list[Inode]:
        """Revert each directory in this tree to some point since its last sync, and return the remaining inodes."""
        self.inodes = dict(choose(self._names))
        self._persist_entries()
        remaining = [self.inodes[name] for name in self.names()]
        for directory in self._subdirectories():
            remaining += directory.lose_power(choose)
        return remaining

    def _persist_entries(self) -> None:
        self._durable_version = self.version
        self._names = [dict(self.inodes)]

    def _subdirectories(self) -> list[SimDirectory]:
        return [inode.directory for inode in self.inodes.values() if inode.directory is not None]

    def _must_exist(self, name: str) -> None:
        if name not in self.inodes:
            raise os_error(errno.ENOENT, f"{self.path}/{name}")

    def _must_not_be_directory(self, name: str) -> None:
        if name in self.inodes and self.inodes[name].directory is not None:
            raise os_error(errno.EISDIR, f"{self.path}/{name}")

    def _must_be_empty_directory(self, name: str) -> None:
        if self.subdirectory(name).inodes:
            raise os_error(errno.ENOTEMPTY, f"{self.path}/{name}")

    def _change(self, operation: str, name: str) -> None:
        self.files.step(operation, f"{self.path}/{name}")
        self.files.check(operation, f"{self.path}/{name}")

    def _changed(self) -> None:
        self._names.append(dict(self.inodes))


class SimFiles(FileFaults):
    """A host's disk, with injectable faults.

    - `failing` and `failing_once` are described in `FileFaults`.
    - `capacity` is the size of the disk in bytes.
    - `lying` makes syncs report success without doing anything.
    - `misdirect_bytes` is how far the next write lands from its intended offset.
    - `power` is the number of bytes and operations remaining until power is lost.
    - `witness` is called with the name, path, and byte count of every operation.
    """

    def __init__(self, *, capacity: int = ENDLESS) -> None:
        super().__init__()
        self.capacity = capacity
        self.power: int | None = None
        self.lying = False
        self.misdirect_bytes = 0
        self.witness: Callable[[str, str, int], None] | None = None
        self.syncs = 0
        self.open_files = 0
        self.locked: set[Inode] = set()
        # The renames between directories, oldest first. Each has the version that it produced in both directories.
        self.unsynced_moves: list[dict[SimDirectory, int]] = []
        self._directories: dict[str, SimDirectory] = {}  # by mount point

    def directory(self, path: str) -> SimDirectory:
        """Return the top directory of the volume at `path`, creating it durably if necessary."""
        return self._directories.setdefault(path, SimDirectory(self, path, path))

    def find(self, path: str) -> SimDirectory:
        """Return an existing directory at any depth. Raises OSError."""
        if path in self._directories:
            return self._directories[path]
        parent, separator, name = path.rpartition("/")
        if not separator:
            raise os_error(errno.ENOENT, path)
        return self.find(parent).subdirectory(name)

    # Renames between directories, which become durable in order

    def persist_moves_of(self, directory: SimDirectory) -> None:
        while any(directory in move for move in self.unsynced_moves):
            self._persist_oldest_move()

    def _persist_oldest_move(self) -> None:
        for directory, version in self.unsynced_moves.pop(0).items():
            directory.persist(version)

    def _lose_moves(self, surviving: int) -> None:
        for _ in range(surviving):
            self._persist_oldest_move()
        for move in self.unsynced_moves:
            for directory, version in move.items():
                directory.discard(version)
        self.unsynced_moves.clear()

    # Faults

    def fill(self, room: int) -> None:
        """Leave only `room` bytes free."""
        self.capacity = self._used() + room

    def rot(self, path: str, offset: int) -> None:
        """Flip a bit in the byte at `offset`. Raises ValueError if there's no durable byte there."""
        parent, _, name = path.rpartition("/")
        try:
            inode = self.find(parent).inodes.get(name)
        except OSError:
            inode = None
        if inode is None or offset >= len(inode.durable):
            raise ValueError(f"no durable byte at offset {offset} in {path}")
        inode.durable[offset] ^= 1
        inode.cached[offset] ^= 1

    def repair(self) -> None:
        """Clear all faults."""
        self.capacity = ENDLESS
        self.power = None
        self.failing.clear()
        self.failing_once.clear()
        self.lying = False
        self.misdirect_bytes = 0

    # Machine and process crashes

    def crash(self, rng: Random) -> None:
        """Cut the power, losing some or all unsynced data, and then restore it."""
        if self.unsynced_moves:
            self._lose_moves(surviving=rng.randint(0, len(self.unsynced_moves)))
        note_rng = Random()
        # Use a copy of the random generator, so that `File.note` writes don't affect which other data is lost.
        note_rng.setstate(rng.getstate())
        for directory in self._directories.values():
            for inode in directory.lose_power(rng.choice):
                inode.tear(rng)
                if note_rng.random() < 0.5:
                    inode.flush_note()
                inode.lose()
        self.restarted()

    def lose_unsynced(self) -> None:
        """Simulate the worst case of power loss, in which only synced data survives."""
        self._lose_moves(surviving=0)
        for directory in self._directories.values():
            for inode in directory.lose_power(lambda names: names[0]):
                inode.lose()
        self.restarted()

    def keep_all(self) -> None:
        """Simulate the best case of power loss, in which all written data had already reached the disk."""
        self._lose_moves(surviving=len(self.unsynced_moves))
        for directory in self._directories.values():
            for inode in directory.lose_power(lambda names: names[-1]):
                inode.flush(inode.dirty)
                inode.flush_note()
                inode.lose()
        self.restarted()

    def restarted(self) -> None:
        """Close all open files and release all locks, as if every process had exited, and restore the power."""
        self.locked = set()  # a new set, because the old locks still refer to the old one
        self.power = None
        self.open_files = 0

    # Checks that precede an operation

    def step(self, operation: str, path: str) -> None:
        if self.spend(operation, path, 1) == 0:
            self.effect_count["cut_power"] += 1
            raise PowerCut

    def spend(self, operation: str, path: str, count: int) -> int:
        """Return how many of `count` bytes can be written before power is lost."""
        if self.witness is not None:
            self.witness(operation, path, count)
        if self.power is None:
            return count
        allowed = min(count, self.power)
        self.power -= allowed
        return allowed

    def room(self, inode: Inode) -> int:
        """Return the maximum size that `inode` can grow to."""
        return self.capacity - self._used() + len(inode.cached)

    def write_error(self) -> str:
        """Return the error that writing and syncing a new file would cause, or "". This has no effect on the disk."""
        numbers = [self.failing[operation] for operation in ("create", "write", "sync") if operation in self.failing]
        if self.capacity - self._used() < PAGE:
            numbers.append(errno.ENOSPC)
        return os.strerror(numbers[0]) if numbers else ""

    @property
    def clean(self) -> bool:
        """Whether all data would survive power loss."""
        return all(directory.clean for directory in self._directories.values())

    def _used(self) -> int:
        return sum(directory.used_bytes for directory in self._directories.values())

"""Read-only inspection of a data directory. It takes no lock, so it works while the server is running.

A running server may concurrently write a frame or remove a segment or snapshot. That looks like corruption, so an error
is reported only if it persists over several attempts.
"""

from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.server.storage.errors import StorageError, as_storage_error
from raftsim.server.storage.file_system import OS_FILES, FileSystem
from raftsim.server.storage.identity import Identity, read_identity
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.server.storage.log_recovery import read_log
from raftsim.server.storage.segment import SEGMENT_BYTES
from raftsim.server.storage.snapshots import Snapshots

ATTEMPTS: Final = 5


@dataclass(frozen=True, slots=True)
class Inspection:
    """The state that the server would find if it started now, along with the `notes` that it would log."""

    path: str  # the log directory
    identity: Identity | None
    restored: Restored
    first_index: int  # index of the first entry, or 0 if there are no entries
    last_index: int  # index of the last entry, falling back to the snapshot's index and then to 0
    segments: int
    snapshots: list[tuple[SnapshotMeta, int]]  # oldest first, each with the size of its state
    notes: list[str]

    @property
    def latest_config(self) -> Config:
        return latest_config(self.restored)


def latest_config(restored: Restored) -> Config:
    """Return the last configuration in the log or the snapshot, or an empty one if there's none."""
    snapshot = restored.snapshot
    covered = snapshot.index - restored.base_index if snapshot else 0
    for entry in reversed(restored.entries[covered:]):
        if isinstance(entry.data, Config):
            return entry.data
    return snapshot.config if snapshot else Config()


def inspect(path: Path, files: FileSystem = OS_FILES, segment_bytes: int = SEGMENT_BYTES) -> Inspection:
    """Read the data directory `path` (see `DataDir.open`). Raises the same StorageError that startup would."""
    for _ in range(ATTEMPTS - 1):
        with suppress(StorageError):
            return _inspect(path / "raft", files, segment_bytes)
    return _inspect(path / "raft", files, segment_bytes)


def _inspect(raft: Path, files: FileSystem, segment_bytes: int) -> Inspection:
    if not files.is_dir(raft / WAL):
        raise StorageError(f"{raft / WAL}: no log found")
    with as_storage_error(str(raft / WAL)):
        directory = files.directory(raft / WAL, make=False)
        identity = read_identity(files.directory(raft, make=False))
        snapshots = Snapshots(files.directory(raft / SNAPSHOTS, make=False))
        content = read_log(directory, snapshots, segment_bytes)
        snapshot_sizes = snapshots.list_with_sizes()
    restored = content.restored
    first = restored.base_index + 1 if restored.entries else 0
    last = restored.base_index + len(restored.entries)
    return Inspection(
        path=directory.path,
        identity=identity,
        restored=restored,
        first_index=first,
        last_index=last,
        segments=len(content.segment_starts),
        snapshots=snapshot_sizes,
        notes=content.notes,
    )

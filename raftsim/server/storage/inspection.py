"""Inspects a data directory, even while its server is running. It takes no lock and changes nothing.

A running server may write a frame or remove a segment or a snapshot at the same time. That looks like damage, so an
error counts only if it persists over several attempts.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.server.storage.data_dir import SNAPSHOTS, WAL
from raftsim.server.storage.errors import StorageError, explained
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.identity import Identity, read_identity
from raftsim.server.storage.log_recovery import look
from raftsim.server.storage.snapshots import Snapshots

ATTEMPTS: Final = 5


@dataclass(frozen=True, slots=True)
class Inspection:
    """The state that a start would find now, and its `notes`."""

    path: str  # the directory of the log
    identity: Identity | None
    restored: Restored
    first_index: int  # the first entry; 0 without entries
    last_index: int  # the last entry, or the index of the snapshot; 0 without both
    segments: int
    snapshots: list[tuple[SnapshotMeta, int]]  # oldest first, each with the size of its state
    notes: list[str]


def inspect(path: Path) -> Inspection:
    """Read the data directory `path` (as for `DataDir.open`). Raises StorageError like a start."""
    for _ in range(ATTEMPTS - 1):
        with suppress(StorageError):
            return _inspect(path / "raft")
    return _inspect(path / "raft")


def _inspect(raft: Path) -> Inspection:
    if not (raft / WAL).is_dir():
        raise StorageError(f"{raft / WAL}: there is no log")
    directory = OsDirectory(raft / WAL, make=False)
    with explained(directory.path):
        whose = read_identity(OsDirectory(raft, make=False))
        snapshots = Snapshots(OsDirectory(raft / SNAPSHOTS, make=False))
        content = look(directory, snapshots)
        facts = snapshots.facts()
    restored = content.restored
    first = restored.base_index + 1 if restored.entries else 0
    last = restored.base_index + len(restored.entries)
    return Inspection(
        path=directory.path,
        identity=whose,
        restored=restored,
        first_index=first,
        last_index=last,
        segments=len(content.begins),
        snapshots=facts,
        notes=content.notes,
    )

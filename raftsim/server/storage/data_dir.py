"""A server's data directory: opens its lock, its identity and its log, in the order that keeps them consistent.

    <path>/raft/LOCK            held while a server runs
    <path>/raft/identity.json   written once, after the log is created
    <path>/raft/wal/            the log
    <path>/raft/snapshots/      the newest two snapshots

The log is created before the identity, so an identity without a log means that the log was lost. Such a server has
forgotten its votes and must not continue (B44). A server whose whole directory was lost starts with a new incarnation,
which tells the others that it is not the one that they gave a vote to.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.raft.output import Write
from raftsim.server.storage import errors
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.errors import StorageError, explained
from raftsim.server.storage.files import Directory, OsDirectory
from raftsim.server.storage.identity import FILE, Identity, check_identity, read_identity, write_identity
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.snapshot_file import BLOCK_BYTES
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings

WAL: Final = "wal"
SNAPSHOTS: Final = "snapshots"


class DataDir:
    """An open data directory. `restored` is the content of the disk at the start, `notes` are for the operator.

    One thread at a time may append, and another one may save a snapshot meanwhile. Every thread may read snapshots and
    compact.
    """

    def __init__(self, lock: Lock, wal: Wal) -> None:
        self.restored = wal.restored
        wal.restored = Restored()  # so that the log doesn't keep the entries in memory
        self.notes = wal.notes
        self._lock = lock
        self._wal = wal
        self._snapshots = wal.snapshots

    @classmethod
    def open(
        cls,
        path: Path,
        *,
        cluster_id: str,
        server_id: str,
        incarnation: int = 0,
        settings: WalSettings | None = None,
        directory_at: Callable[[Path], Directory] = OsDirectory,
    ) -> DataDir:
        """Open the data of this server below `path`, or create it with `incarnation` (raft/disk_incarnation.py).

        Raises StorageError if it is in use, belongs to another server or is damaged, and for errors of the operating
        system.
        """
        raft = path / "raft"
        with explained(str(raft)):
            directory = directory_at(raft)
            lock = Lock(raft / "LOCK")
            try:
                whose = Identity(cluster_id, server_id, incarnation)
                wal = open_wal(directory, directory_at(raft / WAL), directory_at(raft / SNAPSHOTS), whose, settings)
            except BaseException:
                lock.release()
                raise
        return cls(lock, wal)

    def append(self, writes: Sequence[Write]) -> None:
        """Make `writes` durable, in order; a write's chunk after its record. Blocks.

        After the last chunk of a snapshot, the log may continue from there. Raises StorageError, and then at every
        later call.
        """
        self._wal.append(writes)

    def bootstrap(self, restored: Restored) -> None:
        """Write `restored` as the first state of this server, unless it has one. Raises StorageError."""
        incarnation = self.restored.incarnation
        if self.restored == Restored(incarnation=incarnation):
            self.append([Write(0, restored.hard, 1, restored.entries)])
            self.restored = replace(restored, incarnation=incarnation)

    def save_snapshot(self, meta: SnapshotMeta, state: Iterable[bytes]) -> None:
        """Save a snapshot of this server and keep the newest other one. Blocks; durable on return.

        Raises StorageError, and any exception of the iterator `state`; then nothing has changed.
        """
        with explained(self._snapshots.path):
            self._snapshots.save(meta, state)

    def read_chunk(self, index: int, offset: int, max_bytes: int) -> tuple[bytes, bool] | None:
        """Up to `max_bytes` of the state in the snapshot at `index`, from `offset` on, and whether they are the last.

        None if that snapshot no longer exists. Raises StorageError.
        """
        with explained(self._snapshots.path):
            return self._snapshots.read_chunk(index, offset, max_bytes)

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """The state in the snapshot `meta`. Raises StorageError during the iteration."""
        with explained(self._snapshots.path):
            yield from self._snapshots.load(meta)

    def compact(self, index: int) -> None:
        """Remove the segments with entries up to `index` only, if both kept snapshots cover them.

        Raises StorageError.
        """
        with explained(self._wal.path):
            self._wal.compact(index)

    def refuse(self, reason: str) -> StorageError:
        """Let every later start fail for `reason`. Returns the error of these starts."""
        return self._wal.refuse(reason)

    def close(self) -> None:
        self._wal.close()
        self._lock.release()


def open_wal(
    raft: Directory,
    wal: Directory,
    snapshots: Directory,
    whose: Identity,
    settings: WalSettings | None = None,
    block_bytes: int = BLOCK_BYTES,
) -> Wal:
    """Open the log in `wal`, or create it, and write the identity to `raft`. Raises StorageError, OSError."""
    stored = read_identity(raft)
    if stored is not None:
        check_identity(raft, stored, whose)
        if not segment_numbers(wal):
            raise StorageError(f"{wal.path}: the log is gone, and its votes with it. {errors.REMEDY}")
    log = Wal.open(wal, Snapshots(snapshots, block_bytes), settings)
    if stored is None:
        try:
            if log.restored != Restored():
                raise StorageError(f"{raft.path}/{FILE}: missing, though there is a log beside it")
            write_identity(raft, whose)
        except BaseException:
            log.close()
            raise
    log.restored.incarnation = (stored or whose).incarnation
    return log

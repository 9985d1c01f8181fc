"""A server's data directory. Its lock, identity, and log are opened in an order that keeps them consistent.

    <path>/raft/LOCK            held while a server is running
    <path>/raft/identity.json   written after the log is created, and updated by a bootstrap or a forced recovery
    <path>/raft/wal/            the log
    <path>/raft/snapshots/      the two newest snapshots

The log is created before the identity, so an identity without a log means that the log was lost. Such a server has lost
its record of votes and must not continue (B44). A server that lost its entire directory starts with a new incarnation,
which tells the other servers that it isn't the server they made a voter.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from raftsim.raft.log import EntryId, Restored, SnapshotMeta
from raftsim.raft.output import StoredChunk, Write
from raftsim.server.history import History
from raftsim.server.initial_disks import InitialDisks, with_disk
from raftsim.server.storage import disk_probe, errors, peer_protocols
from raftsim.server.storage.errors import DataLost, StorageError, as_storage_error
from raftsim.server.storage.file_system import OS_FILES, FileSystem, HeldLock
from raftsim.server.storage.files import Directory
from raftsim.server.storage.identity import Identity, check_identity, read_identity, write_identity
from raftsim.server.storage.layout import IDENTITY_FILE, SNAPSHOTS, WAL
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.snapshot_file import BLOCK_BYTES
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings


class DataDir:
    """An open data directory.

    `identity` is the data's owner, `restored` is the state that was on disk at startup, and `notes` are messages for
    the operator.

    Only one thread may append at a time, and another thread may save a snapshot concurrently. Any thread may read
    snapshots and compact the log.
    """

    def __init__(
        self, lock: HeldLock, directory: Directory, wal: Wal, identity: Identity, wal_directory: Directory
    ) -> None:
        self.identity = identity
        self.restored = wal.restored
        wal.restored = Restored()  # so that the log doesn't keep the entries in memory
        self.notes = wal.notes
        self._lock = lock
        self._directory = directory
        self._wal = wal
        self._wal_directory = wal_directory
        self._snapshots = wal.snapshots

    @classmethod
    def open(
        cls,
        path: Path,
        *,
        cluster_id: str,
        server_id: str,
        incarnation: int = 0,
        history: History | None = None,
        started: InitialDisks = (),
        settings: WalSettings | None = None,
        files: FileSystem = OS_FILES,
        with_faults: Callable[[Directory], Directory] | None = None,
    ) -> DataDir:
        """Open this server's data under `path`, or create it with the given fields of `Identity`.

        `with_faults` wraps each directory to inject disk faults.

        Raises StorageError if the data is in use, belongs to another server, or is corrupt, and on operating system
        errors.
        """

        def directory_at(location: Path) -> Directory:
            directory = files.directory(location)
            return directory if with_faults is None else with_faults(directory)

        raft = path / "raft"
        with as_storage_error(str(raft)):
            directory = directory_at(raft)
            lock = files.lock(raft / "LOCK")
            try:
                identity = Identity(cluster_id, server_id, incarnation, history, started=started)
                stored = read_identity(directory)
                wal_directory = directory_at(raft / WAL)
                wal = open_wal(directory, wal_directory, directory_at(raft / SNAPSHOTS), identity, settings)
            except BaseException:
                lock.release()
                raise
        return cls(lock, directory, wal, stored or identity, wal_directory)

    def append(self, writes: Sequence[Write]) -> None:
        """Make `writes` durable in order, blocking until done. A write's chunk is stored after its record.

        Once a snapshot's last chunk is stored, the log may continue from that snapshot. Raises StorageError on failure,
        and on every call after that.
        """
        self._wal.append(writes)

    def bootstrap(self, restored: Restored) -> None:
        """Write `restored` as this server's initial state, unless it already has state. Raises StorageError."""
        incarnation = self.restored.incarnation
        if self.restored == Restored(incarnation=incarnation):
            self.append([Write(0, restored.hard, 1, restored.entries)])
            self.restored = replace(restored, incarnation=incarnation)

    def record_started(self, server_id: str, incarnation: int) -> None:
        """Durably record an initial server's disk in `Identity.started`. Raises StorageError."""
        identity = replace(self.identity, started=with_disk(self.identity.started, server_id, incarnation))
        if identity != self.identity:
            with as_storage_error(self._directory.path):
                write_identity(self._directory, identity)
            self.identity = identity

    def save_snapshot(self, meta: SnapshotMeta, state: Iterable[bytes]) -> None:
        """Save a local snapshot, blocking until it's durable. The newest previous snapshot is also kept.

        Raises StorageError, and propagates any exception from the `state` iterator. In either case, nothing has
        changed.
        """
        with as_storage_error(self._snapshots.path):
            self._snapshots.save(meta, state)

    def read_chunk(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        """Read up to `max_bytes` of state from the snapshot at `index`, starting at `offset`.

        Return None if the snapshot no longer exists. Raises StorageError.
        """
        with as_storage_error(self._snapshots.path):
            return self._snapshots.read_chunk(index, offset, max_bytes)

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """Yield the state stored in the snapshot `meta`. Raises StorageError during iteration."""
        with as_storage_error(self._snapshots.path):
            yield from self._snapshots.load(meta)

    def compact(self, index: int) -> None:
        """Remove the segments that have no entries after `index`, provided that both retained snapshots cover them.

        Raises StorageError.
        """
        with as_storage_error(self._wal.path):
            self._wal.compact(index)

    def refuse(self, reason: str) -> StorageError:
        """Make every future startup fail with `reason`, and return the error that it will raise."""
        return self._wal.refuse(reason)

    def store_commit(self, commit: EntryId) -> None:
        """Durably store `Restored.commit` for the next start. Call this after the last append. Raises StorageError."""
        self._wal.store_commit(commit)

    def probe(self) -> str:
        """Return why the disk can't store an entry now, or "" once it has synced a scratch file."""
        return disk_probe.probe(self._wal_directory)

    def read_peer_protocols(self) -> dict[str, int]:
        return peer_protocols.read(self._wal_directory)

    def store_peer_protocols(self, protocols: Mapping[str, int]) -> bool:
        """Try to make `protocols` durable, and return whether they are. Raises StorageError."""
        with as_storage_error(self._wal.path):
            return peer_protocols.write(self._wal_directory, protocols)

    def close(self) -> None:
        self._wal.close()
        self._lock.release()


def open_wal(
    raft: Directory,
    wal: Directory,
    snapshots: Directory,
    identity: Identity,
    settings: WalSettings | None = None,
    block_bytes: int = BLOCK_BYTES,
) -> Wal:
    """Open or create the log in `wal`, and write the identity to `raft`. Raises StorageError or OSError."""
    stored = read_identity(raft)
    if stored is not None:
        check_identity(raft, stored, identity)
        if not segment_numbers(wal):
            raise DataLost(f"{wal.path}: the log is missing, along with the votes recorded in it. {errors.REMEDY}")
    log = Wal.open(wal, Snapshots(snapshots, block_bytes), settings)
    if stored is None:
        try:
            if log.restored != Restored():
                raise StorageError(f"{raft.path}/{IDENTITY_FILE}: missing, although the directory contains a log")
            write_identity(raft, identity)
        except BaseException:
            log.close()
            raise
    log.restored.incarnation = (stored or identity).incarnation
    return log

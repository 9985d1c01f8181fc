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

import json
import os
import shutil
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, INCARNATIONS, Entry, Restored, SnapshotMeta
from raftsim.raft.messages import Write
from raftsim.server.storage import files
from raftsim.server.storage.files import Directory, Lock, OsDirectory, StorageError, explained, publish
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import DiskContent, look, segment_numbers
from raftsim.server.storage.snapshots import BLOCK_BYTES, Snapshots
from raftsim.server.storage.wal import Wal, WalSettings

# The file identity.json: the server and the cluster of this data. No other server may continue the log (B44).

FORMAT: Final = 1
FILE: Final = "identity.json"


@dataclass(frozen=True, slots=True)
class Identity:
    """`incarnation` is the random number of this data directory (raft/disk_incarnation.py); 0 if it has none."""

    cluster_id: str
    server_id: str
    incarnation: int = 0


def read_identity(directory: Directory) -> Identity | None:
    """The identity in `directory`, or None without the file. Raises StorageError, OSError."""
    if FILE not in directory.names():
        return None
    path = f"{directory.path}/{FILE}"
    try:
        document = json.loads(files.read_file(directory, FILE))
    except ValueError:
        raise StorageError(f"{path}: not valid JSON") from None
    match document:
        case {"format": int(number)} if number != FORMAT:
            raise StorageError(f"{path}: format {number}; this program reads format {FORMAT} only")
        case {"format": int(), "cluster_id": str(cluster_id), "server_id": str(server_id)}:
            incarnation = document.get("incarnation", 0)
            if type(incarnation) is int and 0 <= incarnation <= INCARNATIONS:
                return Identity(cluster_id, server_id, incarnation)
    raise StorageError(
        f"{path}: not an identity: it needs format, cluster_id, server_id and an incarnation that is a number"
    )


def write_identity(directory: Directory, identity: Identity) -> None:
    """Write `identity` durably and atomically. Raises OSError."""
    plain: dict[str, str | int] = {"format": FORMAT, "cluster_id": identity.cluster_id, "server_id": identity.server_id}
    if identity.incarnation:
        plain["incarnation"] = identity.incarnation
    publish(directory, FILE, (json.dumps(plain) + "\n").encode())


def check_identity(directory: Directory, stored: Identity, expected: Identity) -> None:
    """Raise StorageError, with both values, unless cluster and server are the same."""
    if stored.cluster_id != expected.cluster_id:
        raise StorageError(
            f"{directory.path}: holds the data of cluster {stored.cluster_id!r}, this is cluster "
            f"{expected.cluster_id!r}. If the data is left from an earlier cluster, move this directory away and start "
            "the server again. Otherwise, correct raftsim.cluster_id"
        )
    if stored.server_id != expected.server_id:
        raise StorageError(
            f"{directory.path}: holds the data of server {stored.server_id!r}, this is server {expected.server_id!r}"
        )


WAL: Final = "wal"
SNAPSHOTS: Final = "snapshots"


class DataDir:
    """An open data directory. `restored` is the content of the disk at the start, `notes` are for the operator.

    One thread at a time may append, and another one may save a snapshot meanwhile. Every thread may read snapshots and
    compact.
    """

    def __init__(self, lock: Lock, wal: Wal) -> None:
        self.restored, wal.restored = wal.restored, Restored()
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
            raise StorageError(f"{wal.path}: the log is gone, and its votes with it. {files.REMEDY}")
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


# Reads a server's data, also while the server runs: takes no lock and changes nothing.
#
# A running server may write a frame or remove a segment or a snapshot at the same time. That looks like damage, so an
# error counts only if it persists over several attempts.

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
    return Inspection(directory.path, whose, restored, first, last, len(content.begins), facts, content.notes)


# Replaces the membership of a stopped server: the way out after the permanent loss of a majority.
#
# This writes a new log from the old one, in which every configuration, and that of the snapshot, is the new one.
# Entries, their places, their terms and the vote stay the same. The operator's file gives the server its vote, as a
# founder has (raft/disk_incarnation.py). If every survivor gets the same members:
#
# - Equal (index, term) still means equal entries (Log Matching): equal entries were replaced by equal ones, and nothing
#   was added, so no two servers can have added different entries at one place.
# - The new members are in force in every part of the log that a survivor, or a server that joins later, has or
#   receives.
# - Logs compare as before, so the best log of a majority of the new voters wins, by the ordinary rules. A single new
#   voter elects itself at once, and everything on its disk is committed, even entries that were not committed before.
#
# Acknowledged entries are lost if none of the voters in that election has them. If the server with the best log is not
# among them, its extra entries are lost, and if they were compacted into its snapshot, that server's state differs from
# then on. So make the survivor with the best log (the highest last term, then the highest last index) the only voter,
# and the others non-voters until they have caught up. This code cannot check whether the removed servers are really
# stopped: if a majority of them runs on, there are two clusters.
#
# The old state is moved to a directory of its own. The new one is complete before any directory is renamed, so a crash
# leaves the old state, or an exchange that the next start completes:
#
#     raft/recovering.tmp/    incomplete; removed at the next start
#     raft/recovering/        complete and durable: moved into place, piece by piece

_READY: Final = "recovering"
_DRAFT: Final = _READY + files.TEMPORARY
_ASIDE: Final = "aside"  # a file with the name of the directory for the old state
_BATCH: Final = 1024  # entries per write


@dataclass(frozen=True, slots=True)
class Replaced:
    """`last_index`, `last_term`: the end of the log. `notes`: messages of the recovery of the old state."""

    last_index: int
    last_term: int
    aside: Path
    notes: list[str]


def replace_members(path: Path, members: Config, *, whose: Identity, order: str, aside: str) -> Replaced:
    """Put `members` in force in the data directory `path`, and move the old state to `<path>/<aside>/raft`.

    `order` is the file in `<path>/raft` with the members; it is moved, too. Raises StorageError if the data is in use,
    of another server, damaged or missing, and for errors of the operating system. Then nothing has changed, or
    `complete` does the rest.
    """
    with _locked(path) as raft:
        _remove_draft(raft)
        content = _read(raft, whose)
        _make(raft, content.restored, members, aside)
        _exchange(path, order)
        last = Position.after(content.restored)
        return Replaced(last.index, last.term, path / aside, content.notes)


def complete_replacement(path: Path, order: str) -> Path | None:
    """Complete a replacement that a crash interrupted. Returns the directory of the old state, None if there was none.

    Raises StorageError.
    """
    if not any((path / "raft" / name).is_dir() for name in (_READY, _DRAFT)):
        return None
    with _locked(path) as raft:
        _remove_draft(raft)
        return _exchange(path, order) if (raft / _READY).is_dir() else None


@contextmanager
def _locked(path: Path) -> Iterator[Path]:
    raft = path / "raft"
    with explained(str(raft)):
        lock = Lock(raft / "LOCK")
        try:
            yield raft
        finally:
            lock.release()


def _remove_draft(raft: Path) -> None:
    if (raft / _DRAFT).is_dir():
        shutil.rmtree(raft / _DRAFT)


def _read(raft: Path, whose: Identity) -> DiskContent:
    directory = OsDirectory(raft)
    known = read_identity(directory)
    wal = OsDirectory(raft / WAL)
    if known is None or not segment_numbers(wal):
        raise StorageError(f"{raft}: there is no Raft state here to recover")
    check_identity(directory, known, whose)
    content = look(wal, Snapshots(OsDirectory(raft / SNAPSHOTS)))
    if content.restored.snapshot is None and not content.restored.entries:
        raise StorageError(f"{raft}: there is no Raft state here to recover")
    return content


def _make(raft: Path, restored: Restored, members: Config, aside: str) -> None:
    draft = raft / _DRAFT
    snapshot, base = restored.snapshot, restored.base_index
    snapshots = OsDirectory(draft / SNAPSHOTS)
    if snapshot is not None:
        state = Snapshots(OsDirectory(raft / SNAPSHOTS)).load(snapshot)
        Snapshots(snapshots).save(replace(snapshot, config=members), state)
        base = snapshot.index
    entries = [_with(members, entry) for entry in restored.entries[base - restored.base_index :]]
    with closing(Wal.open(OsDirectory(draft / WAL), Snapshots(snapshots))) as wal:
        # The operator decided that this server has a vote, whatever its incarnation.
        wal.append([Write(0, replace(restored.hard, founder=True))])
        for start in range(0, len(entries), _BATCH):
            wal.append([Write(0, None, base + 1 + start, entries[start : start + _BATCH])])
    publish(OsDirectory(draft), _ASIDE, aside.encode())
    os.rename(draft, raft / _READY)
    OsDirectory(raft).sync()


def _with(members: Config, entry: Entry) -> Entry:
    return Entry(entry.term, CONFIG, members) if entry.kind == CONFIG else entry


def _exchange(path: Path, order: str) -> Path:
    """Move the old state out and the new one in. After a crash at any step this can be called again."""
    raft = path / "raft"
    ready = raft / _READY
    aside = path / (ready / _ASIDE).read_text()
    old = aside / "raft"
    OsDirectory(old)
    for name in (WAL, SNAPSHOTS):
        if (ready / name).exists():
            if (raft / name).exists():
                _move(raft / name, old / name)
            _move(ready / name, raft / name)
    publish(OsDirectory(old), FILE, (raft / FILE).read_bytes())
    if (raft / order).exists():
        _move(raft / order, old / order)
    _move(ready, raft / _DRAFT)
    shutil.rmtree(raft / _DRAFT)
    return aside


def _move(source: Path, target: Path) -> None:
    os.rename(source, target)
    for directory in (target.parent, source.parent):  # the new name must be durable before the old one is gone
        OsDirectory(directory).sync()

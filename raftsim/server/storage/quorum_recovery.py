"""Recovery from permanent quorum loss (peers.json), which replaces the membership in a stopped server's data.

Recovery starts a new history (server/history.py), so servers that kept the old one are rejected. It writes a new log
based on the old one, replacing every configuration, including the snapshot's, with the new configuration. The entries,
their indexes, and their terms are otherwise unchanged. The operator's file makes the server a voter in the same way as
an initial server (raft/disk_incarnation.py). Survivors share the new history only if they're given the same members.
Then:

- Equal (index, term) still implies equal entries (Log Matching). Equal entries were replaced with equal entries, and
  new entries have terms that the old history didn't use.
- The new membership is in effect in every part of the log that a survivor, or a server that joins later, has or
  receives.
- Logs compare as they did before, so under the ordinary rules the best log among a majority of the new voters wins. A
  single new voter elects itself immediately and commits everything on its disk, including entries that weren't
  committed before.

Acknowledged entries are lost if none of the voters in that election has them. If the server with the best log isn't one
of those voters, its extra entries are lost. If those entries were already compacted into its snapshot, that server
stops (`Diverged`). To avoid this, make the survivor with the best log (highest last term, then highest last index) the
only voter, and keep the others as non-voters until they have caught up. This code can't check that the removed servers
are really stopped. If a majority of them keeps running, there will be two separate clusters.

The old state is moved to a separate directory. The new state is complete before any directory is renamed, so a crash
leaves either the old state or a partial swap that the next startup completes:

    raft/recovering.tmp/    incomplete, and removed on the next startup
    raft/recovering/        complete and durable, and moved into place piece by piece
"""

from __future__ import annotations

import errno
import os
import secrets
import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, Entry, Restored
from raftsim.raft.output import Write
from raftsim.server.history import History, recover_history, recovered_hard_state
from raftsim.server.storage import files
from raftsim.server.storage.data_dir import SNAPSHOTS, WAL
from raftsim.server.storage.directory_lock import Lock
from raftsim.server.storage.errors import StorageError, as_storage_error
from raftsim.server.storage.files import OsDirectory, publish
from raftsim.server.storage.identity import FILE, Identity, check_identity, read_identity, write_identity
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import DiskContent, read_log, segment_numbers
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal

_READY: Final = "recovering"
_DRAFT: Final = _READY + files.TEMPORARY
_ASIDE: Final = "aside"  # a file that holds the name of the backup directory for the old state
# The IDs of the histories that recoveries have started. The file is next to raft/, so that it outlasts an undo.
_ENTERED: Final = "recovered-histories"
_PROBE: Final = "rename-probe" + files.TEMPORARY
_BATCH: Final = 1024  # entries per write


@dataclass(frozen=True, slots=True)
class Replaced:
    """The result of a membership replacement.

    `last_index` and `last_term` describe the end of the log. `notes` are the messages from recovering the old state.
    """

    history: History
    last_index: int
    last_term: int
    aside: Path
    notes: list[str]


def replace_members(path: Path, members: Config, *, whose: Identity, order: str, aside: str) -> Replaced:
    """Install `members` in the data directory `path`, and move the old state to `<path>/<aside>/raft`.

    See `_choose_backup_dir` for the cases in which the old state goes elsewhere. `order` is the file in `<path>/raft`
    that lists the members, and is moved along with the old state.

    Raises StorageError if the data is in use, belongs to another server, is corrupt, or is missing, and on operating
    system errors. In that case, either nothing has changed or `complete_replacement` finishes the job.
    """
    with _locked(path) as raft:
        _remove_draft(raft)
        stored, content = _read(raft, whose)
        old = content.restored
        last = Position.after(old)
        recovery, entered = recover_history(
            stored.known_history,
            stored.recovery,
            members,
            entered=_read_entered(path),
            term=old.hard.term,
            last_log_term=last.term,
            nonce=secrets.randbits(64),
        )
        identity = replace(stored, history=recovery.history, recovery=recovery)
        draft = OsDirectory(raft / _DRAFT)
        write_identity(draft, identity)
        publish(draft, _ENTERED, "".join(f"{id}\n" for id in entered).encode())
        _write_new_state(raft, replace(old, hard=recovered_hard_state(old.hard, recovery)), members, aside)
        backup_dir = _swap_state(path, order)
        return Replaced(recovery.history, last.index, last.term, backup_dir, content.notes)


def complete_replacement(path: Path, peers_file: str) -> Path | None:
    """Complete a replacement that was interrupted by a crash.

    Return the directory that holds the old state, or None if there was nothing to complete. Raises StorageError.
    """
    if not any((path / "raft" / name).is_dir() for name in (_READY, _DRAFT)):
        return None
    with _locked(path) as raft:
        _remove_draft(raft)
        return _swap_state(path, peers_file) if (raft / _READY).is_dir() else None


@contextmanager
def _locked(path: Path) -> Iterator[Path]:
    raft = path / "raft"
    with as_storage_error(str(raft)):
        lock = Lock(raft / "LOCK")
        try:
            yield raft
        finally:
            lock.release()


def _remove_draft(raft: Path) -> None:
    if (raft / _DRAFT).is_dir():
        shutil.rmtree(raft / _DRAFT)


def _read(raft: Path, identity: Identity) -> tuple[Identity, DiskContent]:
    directory = OsDirectory(raft)
    stored = read_identity(directory)
    wal = OsDirectory(raft / WAL)
    if stored is None or not segment_numbers(wal):
        raise StorageError(f"{raft}: no Raft state to recover")
    check_identity(directory, stored, identity)
    content = read_log(wal, Snapshots(OsDirectory(raft / SNAPSHOTS)))
    if content.restored.snapshot is None and not content.restored.entries:
        raise StorageError(f"{raft}: no Raft state to recover")
    return stored, content


def _read_entered(path: Path) -> list[str]:
    file = path / _ENTERED
    return file.read_text("ascii", "replace").split() if file.exists() else []


def _write_new_state(raft: Path, restored: Restored, members: Config, aside: str) -> None:
    draft = raft / _DRAFT
    snapshot = restored.snapshot
    base = restored.base_index
    snapshots = OsDirectory(draft / SNAPSHOTS)
    if snapshot is not None:
        state = Snapshots(OsDirectory(raft / SNAPSHOTS)).load(snapshot)
        Snapshots(snapshots).save(replace(snapshot, config=members), state)
        base = snapshot.index
    entries = [_with_members(members, entry) for entry in restored.entries[base - restored.base_index :]]
    with closing(Wal.open(OsDirectory(draft / WAL), Snapshots(snapshots))) as wal:
        wal.append([Write(0, restored.hard)])
        for start in range(0, len(entries), _BATCH):
            wal.append([Write(0, None, base + 1 + start, entries[start : start + _BATCH])])
    publish(OsDirectory(draft), _ASIDE, aside.encode())
    os.rename(draft, raft / _READY)
    OsDirectory(raft).sync()


def _with_members(members: Config, entry: Entry) -> Entry:
    return Entry(entry.term, CONFIG, members) if entry.kind == CONFIG else entry


def _swap_state(path: Path, peers_file: str) -> Path:
    """Move the old state out and the new state in. It's safe to call this again after a crash at any step."""
    raft = path / "raft"
    ready = raft / _READY
    has_moved_nothing = (ready / WAL).exists() and (raft / WAL).exists()
    if has_moved_nothing:
        publish(OsDirectory(ready), _ASIDE, _choose_backup_dir(path).encode())
    backup_dir = path / (ready / _ASIDE).read_text()
    old = backup_dir / "raft"
    OsDirectory(old)
    for name in (WAL, SNAPSHOTS):
        if (ready / name).exists():
            if (raft / name).exists():
                _move(raft / name, old / name)
            _move(ready / name, raft / name)
    if not (old / FILE).exists():
        publish(OsDirectory(old), FILE, (raft / FILE).read_bytes())
    if (ready / _ENTERED).exists():
        publish(OsDirectory(path), _ENTERED, (ready / _ENTERED).read_bytes())
    if (ready / FILE).exists():
        _move(ready / FILE, raft / FILE)
    if (raft / peers_file).exists():
        _move(raft / peers_file, old / peers_file)
    _move(ready, raft / _DRAFT)
    shutil.rmtree(raft / _DRAFT)
    return backup_dir


def _choose_backup_dir(path: Path) -> str:
    """Return the backup directory relative to `path`, based on the requested name.

    The name gets a number if an earlier recovery used it. If raft/ is on another file system, the old state can't be
    renamed out of it, so the backup goes inside.
    """
    requested = Path((path / "raft" / _READY / _ASIDE).read_text()).name
    parent = Path() if _can_rename(path / "raft" / _READY, path) else Path("raft")
    backup_dir = parent / requested
    number = 1
    while any((path / backup_dir).glob("raft/*")):
        number += 1
        backup_dir = parent / f"{requested}-{number}"
    return str(backup_dir)


def _can_rename(source_dir: Path, target_dir: Path) -> bool:
    """Try to rename a file between two directories. Device numbers wouldn't reveal a bind mount."""
    (source_dir / _PROBE).touch()
    try:
        os.rename(source_dir / _PROBE, target_dir / _PROBE)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        return False
    (target_dir / _PROBE).unlink()
    return True


def _move(source: Path, target: Path) -> None:
    os.rename(source, target)
    for directory in (target.parent, source.parent):  # the new name must be durable before the old one is removed
        OsDirectory(directory).sync()

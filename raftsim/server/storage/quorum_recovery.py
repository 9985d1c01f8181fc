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

If wal/ or snapshots/ is a mount point or a symbolic link, it stays in place, and its files are copied instead.
"""

import errno
import secrets
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, Entry, Restored
from raftsim.raft.output import Write
from raftsim.server.history import History, recover_history, recovered_hard_state
from raftsim.server.storage.errors import StorageError, as_storage_error
from raftsim.server.storage.file_system import FileSystem
from raftsim.server.storage.files import TEMPORARY, Directory, copy_files, publish
from raftsim.server.storage.identity import Identity, check_identity, read_identity, write_identity
from raftsim.server.storage.layout import IDENTITY_FILE, SNAPSHOTS, WAL
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import DiskContent, read_log, segment_numbers
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings

_READY: Final = "recovering"
_DRAFT: Final = _READY + TEMPORARY
_ASIDE: Final = "aside"  # a file that holds the name of the backup directory for the old state
_APPLIED: Final = "applied-peers"  # a copy of the file that the new state was made from
# The IDs of the histories that recoveries have started. The file is next to raft/, so that it outlasts an undo.
_ENTERED: Final = "recovered-histories"
_SERVER_FILES: Final = "server-files"  # a directory of files that replace those next to raft/
_PROBE: Final = "rename-probe" + TEMPORARY
_SAVED: Final = ".old"  # the suffix of a complete copy of a directory that's overwritten in place
_INSTALLED: Final = ".installed"  # the suffix of a new directory once its files have been copied into place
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


def replace_members(
    path: Path,
    members: Config,
    files: FileSystem,
    *,
    whose: Identity,
    order: str,
    aside: str,
    settings: WalSettings | None = None,
    new_id: str = "",
    server_files: Mapping[str, bytes] | None = None,
) -> Replaced:
    """Install `members` in the data directory `path`, and move the old state to `<path>/<aside>/raft`.

    See `_choose_backup_dir` for the cases in which the old state goes elsewhere. `order` is the file in `<path>/raft`
    that lists the members, and is moved along with the old state. `new_id` changes the server's ID. `server_files` are
    written to `path` if and only if the replacement takes effect.

    Raises StorageError if the data is in use, belongs to another server, is corrupt, or is missing, and on operating
    system errors. In that case, either nothing has changed or `complete_replacement` finishes the job.
    """
    # Survivors share a history in whichever order their files list the members, so their entries must be equal too.
    members = replace(members, servers=tuple(sorted(members.servers, key=lambda server: server.address)))
    with _locked(path, files) as raft:
        _remove_draft(raft, files)
        stored, content = _read(raft, whose, files, settings or WalSettings())
        _check_layout(path, order, files)
        old = content.restored
        last = Position.after(old)
        recovery, entered = recover_history(
            stored.known_history,
            stored.recovery,
            members,
            entered=_read_entered(path, files),
            term=old.hard.term,
            last_log_term=last.term,
            nonce=secrets.randbits(64),
        )
        identity = replace(
            stored, server_id=new_id or stored.server_id, history=recovery.history, recovery=recovery, started=()
        )
        draft = files.directory(raft / _DRAFT)
        write_identity(draft, identity)
        if files.exists(raft / order):
            publish(draft, _APPLIED, files.read(raft / order))
        publish(draft, _ENTERED, "".join(f"{id}\n" for id in entered).encode())
        for name, text in (server_files or {}).items():
            publish(files.directory(raft / _DRAFT / _SERVER_FILES), name, text)
        new = replace(old, hard=recovered_hard_state(old.hard, recovery))
        _write_new_state(raft, new, members, aside, files, settings)
        backup_dir = _swap_state(path, order, files)
        return Replaced(recovery.history, last.index, last.term, backup_dir, content.notes)


def complete_replacement(path: Path, peers_file: str, files: FileSystem) -> Path | None:
    """Complete a replacement that was interrupted by a crash or an error.

    If the old state is untouched and the operator has removed `peers_file`, the replacement is discarded instead. If
    the operator has changed that file, it stays in place for another replacement.

    Return the directory that holds the old state, or None if there was nothing to complete. Raises StorageError.
    """
    if not any(files.is_dir(path / "raft" / name) for name in (_READY, _DRAFT)):
        return None
    with _locked(path, files) as raft:
        _remove_draft(raft, files)
        if not files.is_dir(raft / _READY):
            return None
        if _is_untouched(raft, files) and not files.exists(raft / peers_file):
            _remove_ready(raft, files)
            return None
        return _swap_state(path, peers_file, files)


def is_replacing(path: Path, files: FileSystem) -> bool:
    """Return whether a replacement is unfinished, so that the directory may mix the old state with the new one."""
    return files.is_dir(path / "raft" / _READY)


def _check_layout(path: Path, peers_file: str, files: FileSystem) -> None:
    """Raise StorageError if the swap would fail halfway."""
    for file in (path / "raft" / peers_file, path / "raft" / IDENTITY_FILE):
        if files.is_mount_point(file):
            raise StorageError(
                f"{file}: a recovery must move this file, but it's a mount point. Nothing was changed. "
                "Copy the file into the directory instead of mounting it"
            )
    try:
        directory = files.directory(path)
        directory.create(_PROBE, 0).close()
        directory.remove(_PROBE)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EPERM, errno.EROFS):
            raise
        raise StorageError(
            f"{path}: {error.strerror}. A recovery must write to this directory, so nothing was changed"
        ) from error


def _is_untouched(raft: Path, files: FileSystem) -> bool:
    """Return whether the swap has yet to change the old state. It starts with the log."""
    ready = raft / _READY
    return files.exists(ready / WAL) and files.exists(raft / WAL) and not files.exists(ready / (WAL + _SAVED))


@contextmanager
def _locked(path: Path, files: FileSystem) -> Iterator[Path]:
    raft = path / "raft"
    with as_storage_error(str(raft)):
        lock = files.lock(raft / "LOCK")
        try:
            yield raft
        finally:
            lock.release()


def _remove_draft(raft: Path, files: FileSystem) -> None:
    if files.is_dir(raft / _DRAFT):
        files.remove_tree(raft / _DRAFT)


def _remove_ready(raft: Path, files: FileSystem) -> None:
    _move(raft / _READY, raft / _DRAFT, files)  # A partly removed directory would look like a partial swap.
    files.remove_tree(raft / _DRAFT)


def _read(raft: Path, identity: Identity, files: FileSystem, settings: WalSettings) -> tuple[Identity, DiskContent]:
    directory = files.directory(raft)
    stored = read_identity(directory)
    wal = files.directory(raft / WAL)
    if stored is None or not segment_numbers(wal):
        raise StorageError(f"{raft}: no Raft state to recover")
    check_identity(directory, stored, identity)
    content = read_log(wal, Snapshots(files.directory(raft / SNAPSHOTS)), settings.segment_bytes)
    if content.restored.snapshot is None and not content.restored.entries:
        raise StorageError(f"{raft}: no Raft state to recover")
    return stored, content


def _read_entered(path: Path, files: FileSystem) -> list[str]:
    file = path / _ENTERED
    return files.read(file).decode("ascii", "replace").split() if files.exists(file) else []


def _write_new_state(
    raft: Path, restored: Restored, members: Config, aside: str, files: FileSystem, settings: WalSettings | None
) -> None:
    draft = raft / _DRAFT
    old, new = files.directory(raft / SNAPSHOTS), files.directory(draft / SNAPSHOTS)
    copy_with_members(restored, members, old, new, files.directory(draft / WAL), settings)
    publish(files.directory(draft), _ASIDE, aside.encode())
    files.rename(draft, raft / _READY)
    files.directory(raft).sync()


def copy_with_members(
    restored: Restored,
    members: Config,
    old_snapshots: Directory,
    snapshots: Directory,
    wal_directory: Directory,
    settings: WalSettings | None,
) -> None:
    """Write `restored` to the empty `snapshots` and `wal_directory`, with `members` in place of every configuration."""
    snapshot = restored.snapshot
    base = restored.base_index
    if snapshot is not None:
        Snapshots(snapshots).save(replace(snapshot, config=members), Snapshots(old_snapshots).load(snapshot))
        base = snapshot.index
    entries = [_with_members(members, entry) for entry in restored.entries[base - restored.base_index :]]
    with closing(Wal.open(wal_directory, Snapshots(snapshots), settings)) as wal:
        wal.append([Write(0, restored.hard)])
        for start in range(0, len(entries), _BATCH):
            wal.append([Write(0, None, base + 1 + start, entries[start : start + _BATCH])])


def _with_members(members: Config, entry: Entry) -> Entry:
    return Entry(entry.term, CONFIG, members) if entry.kind == CONFIG else entry


def _swap_state(path: Path, peers_file: str, files: FileSystem) -> Path:
    """Move the old state out and the new state in. It's safe to call this again after a crash at any step."""
    raft = path / "raft"
    ready = raft / _READY
    if _is_untouched(raft, files):
        publish(files.directory(ready), _ASIDE, _choose_backup_dir(path, files).encode())
    backup_dir = path / files.read(ready / _ASIDE).decode()
    old = backup_dir / "raft"
    files.directory(old)
    for directory in (backup_dir.parent, backup_dir, old):  # an earlier attempt may have been killed before a sync
        files.directory(directory).sync()
    for name in (WAL, SNAPSHOTS):
        _swap_directory(raft / name, ready / name, old / name, files)
    if not files.exists(old / IDENTITY_FILE):
        publish(files.directory(old), IDENTITY_FILE, files.read(raft / IDENTITY_FILE))
    if files.exists(ready / _ENTERED):
        publish(files.directory(path), _ENTERED, files.read(ready / _ENTERED))
    if files.is_dir(ready / _SERVER_FILES):
        for name in sorted(files.directory(ready / _SERVER_FILES).names()):
            publish(files.directory(path), name, files.read(ready / _SERVER_FILES / name))
    if files.exists(ready / IDENTITY_FILE):
        _move(ready / IDENTITY_FILE, raft / IDENTITY_FILE, files)
    if files.exists(raft / peers_file):
        _retire_peers_file(raft / peers_file, ready / _APPLIED, old, files)
    _remove_ready(raft, files)
    return backup_dir


def _retire_peers_file(current: Path, applied: Path, backup: Path, files: FileSystem) -> None:
    """Move the file to `backup`, unless it has changed since it was applied. Earlier releases didn't keep a copy."""
    if files.exists(applied) and files.read(applied) != files.read(current):
        publish(files.directory(backup), current.name, files.read(applied))
    else:
        _move(current, backup / current.name, files)


def _swap_directory(current: Path, new: Path, backup: Path, files: FileSystem) -> None:
    """Move the contents of `current` to `backup`, and the contents of `new` to `current`, or finish doing so."""
    saved = new.with_suffix(_SAVED)
    if files.exists(new):
        if not files.exists(saved) and _move_aside(current, backup, files):
            _move(new, current, files)
        else:
            _overwrite(current, new, saved, files)
    if files.exists(saved):
        _move(saved, backup, files)


def _move_aside(directory: Path, backup: Path, files: FileSystem) -> bool:
    """Rename `directory` to `backup` if it still exists. Return False if it has to stay where it is."""
    if files.is_symlink(directory):
        return False
    try:
        if files.exists(directory):
            _move(directory, backup, files)
    except OSError as error:
        if error.errno not in (errno.EBUSY, errno.EXDEV):  # a mount point, or a directory in a container's image
            raise
        return False
    return True


def _overwrite(current: Path, new: Path, saved: Path, files: FileSystem) -> None:
    if not files.exists(saved):
        partial = saved.with_suffix(TEMPORARY)
        copy_files(files.directory(current), files.directory(partial))
        files.rename(partial, saved)
    for directory in (saved.parent, current.parent):  # an earlier attempt may have been killed before a sync
        files.directory(directory).sync()
    copy_files(files.directory(new), files.directory(current))
    _move(new, new.with_suffix(_INSTALLED), files)


def _choose_backup_dir(path: Path, files: FileSystem) -> str:
    """Return the backup directory relative to `path`, based on the requested name.

    The name gets a number if an earlier recovery used it. If raft/ is on another file system, the old state can't be
    renamed out of it, so the backup goes inside.
    """
    requested = Path(files.read(path / "raft" / _READY / _ASIDE).decode()).name
    parent = Path() if _can_rename(path / "raft" / _READY, path, files) else Path("raft")
    backup_dir = parent / requested
    number = 1
    while _has_contents(path / backup_dir / "raft", files):
        number += 1
        backup_dir = parent / f"{requested}-{number}"
    return str(backup_dir)


def _has_contents(path: Path, files: FileSystem) -> bool:
    return files.is_dir(path) and bool(files.directory(path).names())


def _can_rename(source_dir: Path, target_dir: Path, files: FileSystem) -> bool:
    """Try to rename a file between two directories. Device numbers wouldn't reveal a bind mount."""
    files.directory(source_dir).create(_PROBE, 0).close()
    try:
        files.rename(source_dir / _PROBE, target_dir / _PROBE)
    except OSError as error:
        if error.errno != errno.EXDEV:
            raise
        return False
    files.directory(target_dir).remove(_PROBE)
    return True


def _move(source: Path, target: Path, files: FileSystem) -> None:
    files.rename(source, target)
    for directory in (target.parent, source.parent):  # the new name must be durable before the old one is removed
        files.directory(directory).sync()

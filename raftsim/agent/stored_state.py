"""Read and update the parts of a data directory that the startup decision depends on (startup.py)."""

import errno
from contextlib import suppress
from pathlib import Path
from typing import Final

from raftsim.agent.cluster_file import CLUSTER_FILE, read_cluster_file, write_cluster_file
from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent.reserved_incarnation import reserve_incarnation
from raftsim.agent.startup import BootstrapSettings, StoredState
from raftsim.raft.config import Config, Server, initial
from raftsim.raft.log import HardState
from raftsim.server.discovery_view import Decision
from raftsim.server.initial_disks import lists_disks, without_disks
from raftsim.server.storage.errors import StorageError, as_storage_error
from raftsim.server.storage.file_system import FileSystem
from raftsim.server.storage.files import TEMPORARY
from raftsim.server.storage.identity import Identity, read_identity
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.layout import IDENTITY_FILE, WAL, check_links
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.segment import SEGMENT_BYTES

_FAILED_WRITE: Final = (errno.EIO, errno.ENOSPC, errno.EDQUOT)


def prepare_server_dir(server_dir: Path, files: FileSystem) -> None:
    """Create the directory if it's missing, and make its path and the names in it durable.

    Even a name that already exists may not be durable. An operator may have just created it, or the previous process
    may have been killed before its sync. Power loss would then erase everything that this server stores under it.

    Raises OSError or StorageError.
    """
    check_links(server_dir, files)
    files.make_directory(server_dir)
    for path in (*reversed(server_dir.parents), server_dir, server_dir / "raft"):
        try:
            if files.is_dir(path):
                files.directory(path, make=False).sync()
        except OSError as error:
            # A parent may be unreadable, or on a file system that can't sync. Neither keeps a server from running.
            if error.errno in _FAILED_WRITE:
                raise


def read_stored_state(server_dir: Path, files: FileSystem, segment_bytes: int = SEGMENT_BYTES) -> StoredState:
    """Raises ConfigError, StorageError, or OSError."""
    identity = stored_identity(server_dir, files)
    plan = _unused_plan(server_dir, files, segment_bytes, identity)
    return StoredState(
        cluster_id=identity.cluster_id if identity else "",
        has_data=plan is None,
        plan=plan or (),
        has_peers_json=files.exists(server_dir / "raft" / PEERS_JSON),
        cluster_file=read_cluster_file(server_dir, files),
    )


def stored_identity(server_dir: Path, files: FileSystem) -> Identity | None:
    raft = server_dir / "raft"
    return read_identity(files.directory(raft, make=False)) if files.is_dir(raft) else None


def _unused_plan(
    server_dir: Path, files: FileSystem, segment_bytes: int, identity: Identity | None
) -> tuple[Server, ...] | None:
    """Return the initial servers in the log, or None unless the log shows that it has never held any data.

    A log that is missing or unreadable may have held data. Opening it reports the error.
    """
    wal = server_dir / "raft" / WAL
    try:
        segments = segment_numbers(files.directory(wal, make=False)) if files.is_dir(wal) else []
        if len(segments) != 1:
            return None if segments or identity else ()
        log = inspect(server_dir, files, segment_bytes).restored
    except StorageError, OSError:
        return None
    if log.hard != HardState() or log.base_index or log.snapshot or len(log.entries) > 1:
        return None
    first = log.entries[0].data if log.entries else None
    if not isinstance(first, Config):
        return ()
    if identity and lists_disks(first.servers) and set(first.voters) <= dict(identity.started).keys():
        return None  # The bootstrap is complete, so the others may have elected a leader and need this vote.
    return without_disks(first.servers)


def discard_unused_log(server_dir: Path, files: FileSystem) -> None:
    """Remove the identity and a log without data. Raises StorageError, such as when a running server uses them."""
    raft = server_dir / "raft"
    if not files.is_dir(raft / WAL):
        return
    with as_storage_error(str(raft)):
        wal = files.directory(raft / WAL)  # This may be a mount point or a link, so only its files are removed.
        if not segment_numbers(wal):
            return
        lock = files.lock(raft / "LOCK")
        try:
            # The segment goes last. Without it, the identity or the end marker would look like a lost log.
            directory = files.directory(raft)
            identity = read_identity(directory)
            if identity and identity.incarnation:
                # This disk has never voted, so it can keep its vote if it returns to the same bootstrap.
                reserve_incarnation(directory, identity.incarnation)
            with suppress(FileNotFoundError):
                directory.remove(IDENTITY_FILE)
            directory.sync()
            for name in sorted(wal.names(), key=lambda name: not name.endswith(TEMPORARY)):
                wal.remove(name)
                wal.sync()
        finally:
            lock.release()


def record_decision(server_dir: Path, settings: BootstrapSettings, decision: Decision, files: FileSystem) -> None:
    """Write the cluster file, or remove it if the settings already list the initial servers. Raises OSError."""
    if decision.first is None or initial(without_disks(decision.first.servers)) != settings.plan:
        write_cluster_file(server_dir, decision, settings.recorded(), files)
    elif files.exists(server_dir / CLUSTER_FILE):
        directory = files.directory(server_dir, make=False)
        directory.remove(CLUSTER_FILE)
        directory.sync()

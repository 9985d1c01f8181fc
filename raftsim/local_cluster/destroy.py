"""Stop and delete a cluster without relying on its files, any of which may be missing or corrupt."""

import os
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from raftsim.agent.process import DEAD, ProcessId
from raftsim.base import system
from raftsim.base.mount_points import LOST_AND_FOUND, remove_directory
from raftsim.local_cluster.cluster import STOP_TIMEOUT_S, require_unowned
from raftsim.local_cluster.cluster_lock import cluster_lock
from raftsim.local_cluster.cluster_spec import INCOMPLETE, load_plan, mark_incomplete
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.local_cluster.local_node import KILL_WAIT_S, LOG, POWERED_OFF, launched_agents, read_process, uses_config


def destroy_cluster(directory: Path) -> Path | None:
    """Stop the cluster's servers and delete its directory. Return the user's data directory if one is known.

    Raises ClusterError if a running demo or drill owns the cluster, or if a file can't be deleted.
    """
    _make_accessible(directory)
    with ExitStack() as stack:
        with suppress(NoCluster):  # Servers keep running after their directory is deleted.
            stack.enter_context(cluster_lock(directory))
        require_unowned(directory)
        if directory.is_symlink():  # Its target may hold unrelated files.
            _stop_servers(directory)
            with _deleting(directory):
                target = directory.resolve()
                directory.unlink()
            return target
        data_dir = empty_cluster(directory)
        with _deleting(directory):
            if not any(directory.iterdir()):
                remove_directory(directory)
        return data_dir


def empty_cluster(directory: Path) -> Path | None:
    """Like `destroy_cluster`, but keep the directory itself, whose lock the caller holds."""
    data_dirs = []
    with _deleting(directory):
        data_dirs = _user_data_dirs(directory)
        mark_incomplete(directory)
        _stop_servers(directory)
        # The user's other files in -data-dir stay too, unless it's the cluster's own directory.
        roots = {path.parent.resolve() for path in data_dirs} - {directory.resolve()}
        kept = [*roots, *(path.resolve() for path in data_dirs)]
        for entry in sorted(directory.iterdir(), key=lambda entry: entry.name == INCOMPLETE):  # The mark goes last.
            _remove(entry, kept)
    return data_dirs[0].parent if data_dirs else None


@contextmanager
def _deleting(directory: Path) -> Iterator[None]:
    try:
        with suppress(FileNotFoundError):
            yield
    except OSError as error:
        raise ClusterError(f"can't delete {error.filename or directory}: {error.strerror}") from None


def servers_of(directory: Path) -> list[ProcessId]:
    """Return the running servers of the cluster in `directory`.

    A PID file may be missing, and a copy of a cluster's directory has the original's PID files. So the proof is that
    a process was launched with one of this directory's configurations, or that it's recorded and writes to the log.
    """
    servers = set(launched_agents(directory))
    for path in directory.glob("*/pid"):
        process = read_process(path)
        if process and (
            system.prints_to(process.pid, path.with_name(LOG))
            or uses_config(system.command_line(process.pid), directory)
        ):
            servers.add(process)
    return [server for server in servers if server.state() != DEAD]


def _stop_servers(directory: Path) -> None:
    servers = servers_of(directory)
    powered_off = {read_process(path) for path in directory.glob(f"*/{POWERED_OFF}")}  # These must never run again.
    for server in servers:
        if server.signal(system.SIGKILL if server in powered_off else signal.SIGTERM):
            server.signal(system.SIGCONT)  # It may be paused.
    deadline = time.monotonic() + STOP_TIMEOUT_S
    for server in servers:
        if not server.wait(max(0.0, deadline - time.monotonic())):
            server.signal(system.SIGKILL)
            if not server.wait(KILL_WAIT_S):
                raise ClusterError(f"a server (pid {server.pid}) didn't exit after SIGKILL")


def _user_data_dirs(directory: Path) -> list[Path]:
    """Return each server's directory under -data-dir."""
    try:
        plan = load_plan(directory)
        return [Path(node.data_dir) for node in plan.nodes] if plan.spec.data_dir else []
    except ClusterError, TypeError:
        return _find_user_data_dirs(directory)


def _find_user_data_dirs(directory: Path) -> list[Path]:
    """Search for servers' data anywhere but in DIRECTORY/NODE/data, which is where it goes without -data-dir."""
    found = []
    with suppress(FileNotFoundError):
        for path in _directories(directory, []):
            _make_accessible(path)
            data_dir = path.parent
            is_default = data_dir.name == "data" and data_dir.parent.parent == directory
            if path.name == "server" and directory in data_dir.parents and not is_default:
                found.append(data_dir)
    return sorted(found)


def _make_accessible(directory: Path) -> None:
    if not os.access(directory, os.R_OK | os.W_OK | os.X_OK):
        with suppress(OSError):
            directory.chmod(0o700)


def _remove(entry: Path, kept: list[Path]) -> None:
    """Remove a file or a directory, except for any `kept` directories inside it."""
    if entry.is_symlink() or not entry.is_dir():
        entry.unlink()
        return
    if entry.name == LOST_AND_FOUND:
        return
    for path in _directories(entry, kept):
        _make_accessible(path)
    if not any(path.is_relative_to(entry.resolve()) for path in kept):
        remove_directory(entry)
    elif entry.resolve() not in kept:
        for child in list(entry.iterdir()):
            _remove(child, kept)


def _directories(directory: Path, kept: list[Path]) -> Iterator[Path]:
    """Yield each directory before listing it, so that the caller can make it readable."""
    if directory.resolve() not in kept:
        yield directory
        with suppress(PermissionError):
            for entry in directory.iterdir():
                if entry.is_dir() and not entry.is_symlink():
                    yield from _directories(entry, kept)

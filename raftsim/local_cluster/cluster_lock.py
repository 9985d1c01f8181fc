"""Let one command at a time change a local cluster.

The lock is on the cluster's directory itself. So it exists before any of the cluster's files and outlasts them, and
taking it writes nothing. The kernel releases it if its holder is killed.
"""

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path

from raftsim.base import system
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.local_cluster.state_dir import unwritable

# Called with the cluster's name before a wait. A full-screen program has nowhere to print, so the default is silent.
on_wait: ContextVar[Callable[[str], object] | None] = ContextVar("on_wait", default=None)

_held: set[tuple[int, int, int]] = set()  # the thread, device, and inode of each lock that this process holds


@contextmanager
def cluster_lock(directory: Path, *, makes_directory: bool = False) -> Iterator[bool]:
    """Wait for the lock and hold it. A thread may nest this, and only the outermost use yields True.

    Raises NoCluster if the directory doesn't exist once it's this caller's turn, and ClusterError if it's unusable.
    """
    if system.IS_WINDOWS:
        raise ClusterError(system.NO_SERVERS)
    while True:
        fd = _open(directory, makes_directory)
        try:
            opened = os.fstat(fd)
            key = threading.get_ident(), opened.st_dev, opened.st_ino
            if key in _held:
                yield False
                return
            _acquire(fd, directory.name)
            if _is_at(directory, opened):  # The last holder may have deleted it.
                _held.add(key)
                try:
                    yield True
                finally:
                    _held.remove(key)
                return
        finally:
            system.fcntl.flock(fd, system.fcntl.LOCK_UN)  # A forked process may share the descriptor.
            os.close(fd)


def _open(directory: Path, makes_directory: bool) -> int:
    while True:
        if makes_directory:
            try:
                directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            except OSError as error:
                raise ClusterError(unwritable(directory, error)) from None
        try:
            return os.open(directory, os.O_RDONLY)
        except FileNotFoundError:
            if not makes_directory:
                raise NoCluster(f"cluster {directory.name} has been destroyed") from None
        except OSError as error:
            raise ClusterError(f"{directory}: {error.strerror}") from None


def _acquire(fd: int, name: str) -> None:
    try:
        system.fcntl.flock(fd, system.fcntl.LOCK_EX | system.fcntl.LOCK_NB)
    except BlockingIOError:
        if report := on_wait.get():
            report(name)
        system.fcntl.flock(fd, system.fcntl.LOCK_EX)


def _is_at(directory: Path, opened: os.stat_result) -> bool:
    with suppress(OSError):
        return os.path.samestat(directory.stat(), opened)
    return False

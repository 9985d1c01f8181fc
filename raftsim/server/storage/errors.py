"""Storage errors. Each message is a single line for the operator, and includes the filename."""

import errno
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

REMEDY: Final = (
    "This server has lost data that it promised to keep, so it can't safely continue. If the other servers have a "
    "leader, move its data directory aside and restart it. It will rejoin as a non-voter and regain its vote once it "
    "has caught up. Otherwise, keep the directory, and restore their quorum first "
    "(see 'raftsim guide recover-from-quorum-loss')"
)


class StorageError(Exception):
    """The disk failed, or its contents aren't safe to start from."""

    @classmethod
    def from_os_error(cls, path: str, error: OSError) -> StorageError:
        """Wrap an operating system error, including the filename in the message."""
        kind = NoSpace if error.errno in (errno.ENOSPC, errno.EDQUOT) else cls
        return kind(f"{error.filename or path}: {error.strerror or error}")


class NoSpace(StorageError):
    """The disk is full, or a quota has been exceeded."""


class DataLost(StorageError):
    """The log is corrupt or incomplete. After any other error, it may still be intact."""


class LogRefused(DataLost):
    """The log has been marked as unusable, so no server may start from it."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}. {REMEDY}")


class CorruptSnapshot(StorageError):
    """A snapshot is corrupt. An older snapshot plus the log may be able to replace it."""

    def __init__(self, path: str, offset: int, reason: str) -> None:
        super().__init__(f"{path}: corrupt at offset {offset}: {reason}")


@contextmanager
def as_storage_error(path: str) -> Iterator[None]:
    """Convert an OSError to a StorageError. The message uses `path` if the error has no filename."""
    try:
        yield
    except OSError as error:
        raise StorageError.from_os_error(path, error) from error

"""Storage errors. Each message is one line for the operator and includes the filename."""

from __future__ import annotations

import errno
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

REMEDY: Final = (
    "What this server had promised to keep is lost, so it must not go on with what is left: move its data directory "
    "away and start it again. It comes back without a vote, and gets it back when the others have brought it up to date"
)


class StorageError(Exception):
    """The disk failed, or a server must not start from its content."""

    @classmethod
    def because(cls, path: str, error: OSError) -> StorageError:
        """The error of the operating system, with the file."""
        kind = NoSpace if error.errno in (errno.ENOSPC, errno.EDQUOT) else cls
        return kind(f"{error.filename or path}: {error.strerror or error}")


class NoSpace(StorageError):
    """The disk is full, or a quota is reached."""


class LogRefused(StorageError):
    """No server may start from this log, for a reason that was noted in it."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}. {REMEDY}")


class DamagedSnapshot(StorageError):
    """This snapshot is corrupt. An older one and the log may replace it."""

    def __init__(self, path: str, offset: int, reason: str) -> None:
        super().__init__(f"{path}: damaged at offset {offset}: {reason}")


@contextmanager
def explained(path: str) -> Iterator[None]:
    """Converts an OSError to a StorageError. `path` is named if the error has no file name."""
    try:
        yield
    except OSError as error:
        raise StorageError.because(path, error) from error

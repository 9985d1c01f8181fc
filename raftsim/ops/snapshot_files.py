"""Open, verify, and redact snapshot files for `raftsim operator snapshot`."""

from __future__ import annotations

import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from shutil import copymode
from typing import BinaryIO

from raftsim.base import system
from raftsim.base.errors import Failure, failing
from raftsim.base.private_files import owner_only
from raftsim.machine.base import run_to_completion
from raftsim.server.operator_restore import MAX_BYTES
from raftsim.server.storage.archive_meta import EMPTY, ArchiveError, Meta
from raftsim.server.storage.archive_redaction import redacted
from raftsim.server.storage.snapshot_archive import archived_state, check_archive, read_meta, write_described


def redact_file(path: Path) -> None:
    """Replace an archive with a copy that has its secrets removed. On error, raises Failure and leaves it unchanged."""
    error_prefix = "Failed to redact snapshot"
    temp_path = Path(f"{path}.tmp")
    with opened(str(path), "Error opening snapshot file") as archive:
        meta = checked(archive, error_prefix)
        try:
            state = redacted(archived_state(archive), lambda: str(uuid.uuid4()))
            with owner_only(), temp_path.open("xb") as file:
                run_to_completion(write_described(file, meta.with_size, state, time.time_ns()))
                system.sync(file.fileno())
            copymode(path, temp_path)
            temp_path.replace(path)
        except FileExistsError as error:
            raise Failure(f"{error_prefix}: {open_error(error)}") from error
        except (OSError, ValueError) as error:
            temp_path.unlink(missing_ok=True)
            raise Failure(f"{error_prefix}: {open_error(error) if isinstance(error, OSError) else error}") from error


@contextmanager
def opened(path: str, error_prefix: str) -> Iterator[BinaryIO]:
    try:
        with Path(path).open("rb") as file:
            yield file
    except OSError as error:
        raise Failure(f"{error_prefix}: {open_error(error)}") from error


def checked(archive: BinaryIO, error_prefix: str) -> Meta:
    with failing(ArchiveError, error_prefix):
        return run_to_completion(check_archive(archive, MAX_BYTES))[0]


def saved_index(path: Path) -> int:
    """Return the index of an archive that was just downloaded. Raises Failure if it's empty or isn't an archive."""
    error_prefix = "Failed to get snapshot file"
    with opened(str(path), error_prefix) as archive, failing(ArchiveError, error_prefix):
        index = read_meta(archive).index
    if index == 0:
        raise Failure(f"{error_prefix}: {EMPTY}. To back the server up, stop it and copy its data directory")
    return index


def open_error(error: OSError) -> str:
    return f"open {error.filename}: {(error.strerror or str(error)).lower()}" if error.filename else str(error)

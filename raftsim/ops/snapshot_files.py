"""Save, open, verify, and redact snapshot files for `raftsim operator snapshot`."""

import time
import uuid
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryFile
from typing import BinaryIO, Final, cast

from raftsim.base.durable_files import new_file, replacement
from raftsim.base.errors import Failure, failing
from raftsim.machine.base import run_to_completion
from raftsim.server.operator_restore import MAX_BYTES
from raftsim.server.storage.archive_meta import EMPTY, ArchiveError, Meta
from raftsim.server.storage.archive_redaction import redacted
from raftsim.server.storage.snapshot_archive import archived_state, check_archive, read_meta, write_described

_REDACT_ERROR: Final = "Failed to redact snapshot"


def save_file(path: Path, chunks: Iterable[bytes], *, redact: bool) -> int:
    """Durably save a downloaded archive as a new file, and return its index. Raises Failure or OSError."""
    with new_file(path) as file:
        if not redact:
            return _download(chunks, file)
        # The secrets go to a file without a name, so that a killed command can't leave them behind.
        with cast("BinaryIO", TemporaryFile(dir=path.parent)) as original:
            index = _download(chunks, original)
            original.seek(0)
            _write_redacted(original, file)
        return index


def redact_file(path: Path) -> None:
    """Replace an archive with a copy that has its secrets removed. On error, raises Failure and leaves it unchanged."""
    with opened(str(path), "Error opening snapshot file") as archive:
        try:
            with replacement(path) as file, archive:  # Windows can't replace the archive while it's open.
                _write_redacted(archive, file)
        except OSError as error:
            raise Failure(f"{_REDACT_ERROR}: {open_error(error)}") from error


def _write_redacted(archive: BinaryIO, file: BinaryIO) -> None:
    meta = checked(archive, _REDACT_ERROR)
    with failing(ValueError, _REDACT_ERROR):
        state = redacted(archived_state(archive), lambda: str(uuid.uuid4()))
        run_to_completion(write_described(file, meta.with_size, state, time.time_ns()))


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


def _download(chunks: Iterable[bytes], archive: BinaryIO) -> int:
    """Write `chunks` to `archive`, and return its index. Raises Failure if it's empty or isn't an archive."""
    archive.writelines(chunks)
    archive.seek(0)
    error_prefix = "Failed to get snapshot file"
    with failing(ArchiveError, error_prefix):
        index = read_meta(archive).index
    if index == 0:
        raise Failure(f"{error_prefix}: {EMPTY}. To back the server up, stop it and copy its data directory")
    return index


def open_error(error: OSError) -> str:
    return f"open {error.filename}: {(error.strerror or str(error)).lower()}" if error.filename else str(error)

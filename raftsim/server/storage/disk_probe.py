"""A scratch file that shows whether the log's disk can store an entry now. The next start removes it."""

from contextlib import closing
from typing import Final

from raftsim.server.storage.files import TEMPORARY, Directory

FILE: Final = "disk-probe" + TEMPORARY
_BYTES: Final = 512


def probe(directory: Directory) -> str:
    """Replace and sync the file. Return the reason for a failure, or "". Unlike the log, it may fail harmlessly."""
    try:
        with closing(directory.create(FILE, _BYTES)) as file:
            file.sync()
    except OSError as error:
        return error.strerror or type(error).__name__
    return ""

"""Reads the input files that a command's arguments name."""

from contextlib import AbstractContextManager

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.input import LimitExceeded
from raftsim.base.input.size import read_file_or_stdin
from raftsim.base.text_files import decode_text
from raftsim.trace.file import BadTrace


def read_text(path: str, max_bytes: int) -> str:
    """Return a file's text without any byte-order mark.

    Reads standard input if `path` is `-`. Raises Failure if the file is unreadable, too large, or not UTF-8.
    """
    try:
        data = read_file_or_stdin(path, max_bytes)
    except LimitExceeded as error:
        raise Failure(f"Error reading file: {path}: {error}") from error
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else str(error)
        raise Failure(f"Error opening file: {path}: {reason}") from error
    try:
        return decode_text(data)
    except UnicodeDecodeError as error:
        raise Failure(f"Error reading file: {path}: not UTF-8 text. Save it as UTF-8") from error


def bad_traces() -> AbstractContextManager[None]:
    """Return a context manager that converts BadTrace to Failure."""
    return failing(BadTrace, code=BAD_INPUT)

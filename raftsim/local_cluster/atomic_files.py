"""Replace a local cluster's files in one step, so that a failed or killed command leaves the old contents."""

import os
from contextlib import suppress
from pathlib import Path

from raftsim.base import system


def write_atomically(path: Path, text: str, *, mode: int = 0o666, is_durable: bool = False) -> None:
    """Replace a file that other threads and processes may be reading. Raises OSError, which names the file.

    With `is_durable`, a power loss can't leave the file empty either.
    """
    path.parent.mkdir(exist_ok=True)
    temp_path = path.with_suffix(".tmp")
    try:
        temp_path.unlink(missing_ok=True)  # A leftover would keep its own mode.
        with open(temp_path, "w", encoding="utf-8", opener=lambda name, flags: os.open(name, flags, mode)) as file:
            file.write(text)
            if is_durable:
                file.flush()
                system.sync(file.fileno())
        temp_path.replace(path)
    except OSError as error:
        with suppress(OSError):
            temp_path.unlink()
        raise OSError(error.errno, error.strerror, str(path)) from None

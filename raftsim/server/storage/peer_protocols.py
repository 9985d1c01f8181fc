"""A file with the peer protocol that each other server last announced, for the upgrade gate (rolling_upgrades.py).

Its name has the suffix of a temporary file, so an earlier release removes it, and it doesn't outlive a rollback. A
missing, unreadable, or corrupt file only makes the protocols unknown.
"""

import json
from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Final

from raftsim.server.storage import frames
from raftsim.server.storage.files import TEMPORARY, Directory, read_file

FILE: Final = "peer-protocols" + TEMPORARY


def read(directory: Directory) -> dict[str, int]:
    """Return the protocols by server ID."""
    try:
        payload = frames.decode_frame(read_file(directory, FILE), 0, 0) if FILE in directory.names() else None
    except OSError:
        return {}
    return {} if payload is None else dict(json.loads(bytes(payload)))


def write(directory: Directory, protocols: Mapping[str, int]) -> bool:
    """Replace the file, and return whether that was possible.

    Raises OSError only if the directory can't be synced, because the log's files may then not be durable either.
    """
    try:
        with closing(directory.create(FILE + TEMPORARY, 0)) as file:
            file.pwrite(frames.encode_frame(json.dumps(protocols, sort_keys=True).encode(), 0, 0), 0)
            file.sync()
        directory.rename(FILE + TEMPORARY, FILE)
    except OSError:
        with suppress(OSError):  # A server may have been rolled back since the last write.
            if FILE in directory.names():
                directory.remove(FILE)
        return False
    directory.sync()
    return True

"""A file with the peer protocol that each other server last announced, for the upgrade gate (rolling_upgrades.py).

Its name has the suffix of a temporary file, so an earlier release removes it, and it doesn't outlive a rollback. A
missing or corrupt file only makes the protocols unknown.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

from raftsim.server.storage import frames
from raftsim.server.storage.files import TEMPORARY, Directory, publish, read_file

FILE: Final = "peer-protocols" + TEMPORARY


def read(directory: Directory) -> dict[str, int]:
    """Return the protocols by server ID. Raises OSError."""
    if FILE not in directory.names():
        return {}
    payload = frames.decode_frame(read_file(directory, FILE), 0, 0)
    return {} if payload is None else dict(json.loads(bytes(payload)))


def write(directory: Directory, protocols: Mapping[str, int]) -> None:
    """Raises OSError."""
    publish(directory, FILE, frames.encode_frame(json.dumps(protocols, sort_keys=True).encode(), 0, 0))

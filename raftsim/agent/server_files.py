"""The names of the node-id and faults.json files in a server's data directory, and functions to read its files."""

from __future__ import annotations

import uuid
from pathlib import Path
from typing import Final

from raftsim.agent import ConfigError

NODE_ID: Final = "node-id"  # holds a lower-case UUID
FAULTS: Final = "faults.json"  # holds the body of a PUT to /v1/raftsim/fault, and `settings`
_NODE_ID_MAX_BYTES = 256


def read_file(path: Path, max_bytes: int) -> bytes | None:
    """The first bytes of a file in the data directory, None without the file. Raises ConfigError."""
    try:
        with path.open("rb") as file:
            return file.read(max_bytes)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror}") from None


def read_node_id(path: Path) -> str | None:
    """The id in a node-id file, None without a file. Raises ConfigError when the content is not a UUID."""
    if (content := read_file(path, _NODE_ID_MAX_BYTES)) is None:
        return None
    node_id = as_uuid(content.decode("utf-8-sig", "replace").strip())
    if node_id is None:
        raise ConfigError(f"{path}: not a UUID")
    return node_id


def as_uuid(text: str) -> str | None:
    """`text` as a lower-case UUID with hyphens; None if it is not a UUID."""
    try:
        return str(uuid.UUID(text))
    except ValueError:
        return None

"""Filenames and read helpers for the small files in a server's data directory, such as node-id and faults.json."""

import uuid
from pathlib import Path
from typing import Final

from raftsim.agent import ConfigError
from raftsim.server.storage.file_system import FileSystem

NODE_ID: Final = "node-id"  # contains a lowercase UUID
FAULTS: Final = "faults.json"  # contains the body of a PUT to /v1/raftsim/fault, plus `settings`
_NODE_ID_MAX_BYTES = 256


def read_file(path: Path, max_bytes: int, files: FileSystem) -> bytes | None:
    """Return up to `max_bytes` of a file, or None if it doesn't exist. Raises ConfigError."""
    try:
        return files.read(path, max_bytes)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror}") from None


def read_node_id(path: Path, files: FileSystem) -> str | None:
    """Return the ID in a node-id file, or None if there's no file. Raises ConfigError if the ID isn't a UUID."""
    if (content := read_file(path, _NODE_ID_MAX_BYTES, files)) is None:
        return None
    node_id = as_uuid(content.decode("utf-8-sig", "replace").strip())
    if node_id is None:
        raise ConfigError(f"{path}: not a valid UUID")
    return node_id


def node_id_for(address: str) -> str:
    """Return the UUID of a server that's only known by its address. Every server and release must derive the same."""
    return str(uuid.uuid5(uuid.NAMESPACE_URL, f"raftsim://{address}"))


def as_uuid(text: str) -> str | None:
    """Normalize `text` to a lowercase, hyphenated UUID. Return None if it isn't a UUID."""
    try:
        return str(uuid.UUID(text))
    except ValueError:
        return None


def write_durably(path: Path, text: str, files: FileSystem) -> None:
    """Atomically replace the file at `path`, so a crash leaves either the old or the new contents. Raises OSError."""
    temp_path = path.with_suffix(".tmp")
    files.write(temp_path, text.encode())
    files.rename(temp_path, path)
    files.directory(path.parent, make=False).sync()

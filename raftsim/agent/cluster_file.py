"""Read and write `<data_dir>/server/cluster.json`, which records the outcome of discovery.

The file outlasts the log. If only the log is wiped, the server searches for its cluster at the initial servers'
addresses. The `settings` key records the settings that led to the decision.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.formats.document import MAX_FILE_BYTES
from raftsim.agent.server_files import read_file, write_durably
from raftsim.base.input.nesting import load_json
from raftsim.raft.config import Server
from raftsim.server.discovery_view import Decision
from raftsim.server.storage.file_system import FileSystem

CLUSTER_FILE: Final = "cluster.json"


@dataclass(frozen=True, slots=True)
class ClusterFile:
    """`first` is empty if the server joined a running cluster. Earlier releases didn't record `settings`."""

    cluster_id: str
    first: tuple[Server, ...]
    settings: Mapping[str, Any] | None


def read_cluster_file(server_dir: Path, files: FileSystem) -> ClusterFile | None:
    """Return the recorded decision, or None if there's no file. Raises ConfigError if the file can't be read."""
    path = server_dir / CLUSTER_FILE
    content = read_file(path, MAX_FILE_BYTES, files)
    try:
        return None if content is None else _parse(load_json(content))
    except ValueError:
        raise ConfigError(f"{path}: not a valid cluster file") from None


def write_cluster_file(server_dir: Path, decision: Decision, settings: Mapping[str, Any], files: FileSystem) -> None:
    """Write the decision durably. Raises OSError."""
    servers = decision.first.servers if decision.first else ()
    document = {
        "cluster_id": decision.cluster_id,
        "first_servers": [{"id": server.id, "address": server.address} for server in servers],
        "settings": settings,
    }
    write_durably(server_dir / CLUSTER_FILE, json.dumps(document, indent=2) + "\n", files)


def _parse(document: Any) -> ClusterFile:
    """Parse the contents of a cluster file. Raises ValueError."""
    match document:
        case {"cluster_id": str(cluster_id), "first_servers": list(listed)} if cluster_id:
            return ClusterFile(cluster_id, tuple(map(_parse_server, listed)), document.get("settings"))
    raise ValueError


def _parse_server(row: Any) -> Server:
    match row:
        case {"id": str(id), "address": str(address)} if id and address:
            return Server(id, address)
    raise ValueError

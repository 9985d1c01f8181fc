"""Read and write `<data_dir>/server/cluster.json`, which records the outcome of discovery.

The file is written before the server acts on the decision, and it's permanent once the cluster has elected a leader. If
an initial server's log is wiped, that server keeps the list of initial servers but queries them for the cluster ID
again. Any other server keeps the ID. The `settings` key records the settings that led to the decision.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.formats.config_files import MAX_FILE_BYTES
from raftsim.agent.server_files import read_file
from raftsim.base import system
from raftsim.raft.config import ConfigError as Impossible
from raftsim.raft.config import Server, initial
from raftsim.server.discovery import Decision
from raftsim.server.storage.files import OsDirectory

CLUSTER_FILE: Final = "cluster.json"


def read_cluster_file(server_dir: Path) -> Decision | None:
    """Return the recorded decision, or None if there's no file. Raises ConfigError if the file can't be read."""
    path = server_dir / CLUSTER_FILE
    content = read_file(path, MAX_FILE_BYTES)
    try:
        return None if content is None else _parse_decision(json.loads(content))
    except (ValueError, Impossible):
        raise ConfigError(f"{path}: not a valid cluster file") from None


def has_other_settings(server_dir: Path, settings: Mapping[str, Any]) -> bool:
    """Return whether the recorded decision was made with different settings.

    Files from earlier releases don't record their settings and are treated as matching.
    """
    content = read_file(server_dir / CLUSTER_FILE, MAX_FILE_BYTES)
    recorded = json.loads(content or "{}").get("settings", settings)
    return bool(recorded != settings)


def write_cluster_file(server_dir: Path, decision: Decision, settings: Mapping[str, Any] | None = None) -> None:
    """Write the decision durably. Raises OSError."""
    servers = decision.first.servers if decision.first else ()
    document: dict[str, Any] = {
        "cluster_id": decision.cluster_id,
        "first_servers": [{"id": server.id, "address": server.address} for server in servers],
    }
    if settings is not None:
        document["settings"] = settings
    write_durably(server_dir / CLUSTER_FILE, json.dumps(document, indent=2) + "\n")


def _parse_decision(document: Any) -> Decision:
    """Parse the contents of a cluster file. Raises ValueError."""
    match document:
        case {"cluster_id": str(cluster_id), "first_servers": list(listed)} if cluster_id:
            servers = [_parse_server(server) for server in listed]
            return Decision(cluster_id, initial(servers) if servers else None)
    raise ValueError


def _parse_server(row: Any) -> Server:
    match row:
        case {"id": str(id), "address": str(address)} if id and address:
            return Server(id, address)
    raise ValueError


def write_durably(path: Path, text: str) -> None:
    """Atomically replace the file at `path`, so a crash leaves either the old or the new contents. Raises OSError."""
    temp_path = path.with_suffix(".tmp")
    with temp_path.open("w") as file:
        file.write(text)
        file.flush()
        system.sync(file.fileno())
    temp_path.replace(path)
    OsDirectory(path.parent, make=False).sync()

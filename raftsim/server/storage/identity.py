"""The identity.json file, which records the server and cluster that own the data so no other server uses it (B44)."""

from __future__ import annotations

import json
from typing import Final

from raftsim.base.lazy_dataclass import dataclass
from raftsim.raft.log import INCARNATIONS
from raftsim.server.storage import files
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import Directory, publish

FORMAT: Final = 1
FILE: Final = "identity.json"


@dataclass(frozen=True, slots=True)
class Identity:
    """The owner of a data directory.

    `incarnation` is the directory's random number (raft/disk_incarnation.py), or 0 if it doesn't have one.
    """

    cluster_id: str
    server_id: str
    incarnation: int = 0


def read_identity(directory: Directory) -> Identity | None:
    """Return the identity in `directory`, or None if the file doesn't exist. Raises StorageError or OSError."""
    if FILE not in directory.names():
        return None
    path = f"{directory.path}/{FILE}"
    try:
        document = json.loads(files.read_file(directory, FILE))
    except ValueError:
        raise StorageError(f"{path}: invalid JSON") from None
    match document:
        case {"format": int(number)} if number != FORMAT:
            raise StorageError(f"{path}: unsupported format {number}; this release reads only format {FORMAT}")
        case {"format": int(), "cluster_id": str(cluster_id), "server_id": str(server_id)}:
            incarnation = document.get("incarnation", 0)
            if type(incarnation) is int and 0 <= incarnation <= INCARNATIONS:
                return Identity(cluster_id, server_id, incarnation)
    raise StorageError(
        f"{path}: invalid identity file: expected format, cluster_id, server_id, and a numeric incarnation"
    )


def write_identity(directory: Directory, identity: Identity) -> None:
    """Write `identity` durably and atomically. Raises OSError."""
    plain: dict[str, str | int] = {"format": FORMAT, "cluster_id": identity.cluster_id, "server_id": identity.server_id}
    if identity.incarnation:
        plain["incarnation"] = identity.incarnation
    publish(directory, FILE, (json.dumps(plain) + "\n").encode())


def check_identity(directory: Directory, stored: Identity, expected: Identity) -> None:
    """Raise a StorageError that reports both values if the cluster ID or server ID doesn't match."""
    if stored.cluster_id != expected.cluster_id:
        raise StorageError(
            f"{directory.path}: contains data for cluster {stored.cluster_id!r}, but this is cluster "
            f"{expected.cluster_id!r}. If the data is left over from an earlier cluster, move this directory aside "
            "and restart the server. Otherwise, correct raftsim.cluster_id"
        )
    if stored.server_id != expected.server_id:
        raise StorageError(
            f"{directory.path}: contains data for server {stored.server_id!r}, but this is server "
            f"{expected.server_id!r}"
        )

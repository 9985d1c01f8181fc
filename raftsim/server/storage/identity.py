"""The identity.json file, which records the server, cluster, and history that the data belongs to (B44)."""

import json
from dataclasses import asdict, dataclass
from typing import Any, Final

from raftsim.base.input.nesting import load_json
from raftsim.raft.log import INCARNATIONS
from raftsim.server.history import History, Recovery
from raftsim.server.initial_disks import InitialDisks
from raftsim.server.storage import files
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import Directory, publish
from raftsim.server.storage.layout import IDENTITY_FILE

# Format 2 adds the history. It's used only where format 1 would let an earlier release join the wrong history.
_FORMAT_WITHOUT_HISTORY: Final = 1
FORMAT: Final = 2


@dataclass(frozen=True, slots=True)
class Identity:
    """The owner of a data directory.

    `incarnation` is the directory's random number (raft/disk_incarnation.py), or 0 if it doesn't have one.
    `history` may be None if it has the cluster's ID. `recovery` is the forced recovery that started the history,
    if this server took part in it. `started` has the initial servers that are known to have run before the first
    election (server/initial_disks.py). If one of them is found without data, it was wiped (server/found_members.py).
    After a recovery, it has the survivors instead.
    """

    cluster_id: str
    server_id: str
    incarnation: int = 0
    history: History | None = None
    recovery: Recovery | None = None
    started: InitialDisks = ()

    @property
    def known_history(self) -> History:
        return self.history or History(self.cluster_id)


def read_identity(directory: Directory) -> Identity | None:
    """Return the identity in `directory`, or None if the file doesn't exist. Raises StorageError or OSError."""
    if IDENTITY_FILE not in directory.names():
        return None
    path = f"{directory.path}/{IDENTITY_FILE}"
    try:
        document = load_json(files.read_file(directory, IDENTITY_FILE))
    except ValueError:
        raise StorageError(f"{path}: invalid JSON") from None
    match document:
        case {"format": int(number)} if number not in (_FORMAT_WITHOUT_HISTORY, FORMAT):
            raise StorageError(f"{path}: unsupported format {number}; this release reads formats up to {FORMAT}")
        case {"format": int(number), "cluster_id": str(cluster_id), "server_id": str(server_id)}:
            incarnation = document.get("incarnation", 0)
            if _is_incarnation(incarnation):
                started = _parse_started(document.get("started", {}), path)
                if number == _FORMAT_WITHOUT_HISTORY:
                    return Identity(cluster_id, server_id, incarnation, started=started)
                history = _parse_history(document.get("history"), path)
                recovery = _parse_recovery(document.get("recovery"), history, path)
                return Identity(cluster_id, server_id, incarnation, history, recovery, started)
    raise StorageError(
        f"{path}: invalid identity file: expected format, cluster_id, server_id, and a numeric incarnation"
    )


def _is_incarnation(value: Any) -> bool:
    return type(value) is int and 0 <= value <= INCARNATIONS


def _parse_started(document: Any, path: str) -> InitialDisks:
    if isinstance(document, list) and all(isinstance(id, str) for id in document):
        document = dict.fromkeys(document, 0)  # Development versions of 0.4.0 stored only the IDs.
    if isinstance(document, dict) and all(id and _is_incarnation(number) for id, number in document.items()):
        return tuple(document.items())
    raise StorageError(f"{path}: invalid identity file: expected server IDs and their incarnations in started")


def _parse_history(document: Any, path: str) -> History:
    match document:
        case {"id": str(id), "recoveries": int(recoveries)} if id and recoveries >= 0:
            return History(id, recoveries)
    raise StorageError(f"{path}: invalid identity file: expected a history with an ID and a number of recoveries")


def _parse_recovery(document: Any, history: History, path: str) -> Recovery | None:
    match document:
        case None:
            return None
        case {"previous": previous, "term": int(term)}:
            return Recovery(_parse_history(previous, path), history, term, document.get("renumbers") is True)
    raise StorageError(f"{path}: invalid identity file: expected a recovery with a previous history and a term")


def write_identity(directory: Directory, identity: Identity) -> None:
    """Write `identity` durably and atomically. Raises OSError."""
    plain: dict[str, Any] = {
        "format": _FORMAT_WITHOUT_HISTORY,
        "cluster_id": identity.cluster_id,
        "server_id": identity.server_id,
    }
    if identity.incarnation:
        plain["incarnation"] = identity.incarnation
    if identity.started:
        plain["started"] = dict(identity.started)
    if identity.known_history != History(identity.cluster_id):
        plain |= {"format": FORMAT, "history": asdict(identity.known_history)}
    if (recovery := identity.recovery) is not None:
        plain["recovery"] = {
            "previous": asdict(recovery.previous),
            "term": recovery.term,
            "renumbers": recovery.renumbers,
        }
    publish(directory, IDENTITY_FILE, (json.dumps(plain) + "\n").encode())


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

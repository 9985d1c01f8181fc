"""Recover from permanent quorum loss with peers.json, as in Nomad.

    <data_dir>/server/raft/peers.json    the new membership, read once at startup and then moved aside
    <data_dir>/server/raft/peers.info    instructions for operators

The file is a list of addresses, or a list of objects with the keys id, address, and non_voter. Both work with either
Raft protocol (peer_ids.py). `raftsim.server.storage.quorum_recovery` explains how the log is changed, why that's safe,
and which entries can be lost.
"""

import json
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.agent.config_values import MAX_SERVERS
from raftsim.agent.peer_ids import Peer, assign_ids, protocol_of
from raftsim.agent.server_files import NODE_ID, as_uuid, read_file
from raftsim.base import log_markers
from raftsim.base.input.nesting import load_json
from raftsim.base.input.registry import reader
from raftsim.base.input.size import within_size
from raftsim.base.quoting import quoted
from raftsim.network.addresses import endpoint
from raftsim.raft.config import Server
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.file_system import FileSystem
from raftsim.server.storage.files import publish
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.layout import WAL
from raftsim.server.storage.quorum_recovery import complete_replacement, replace_members
from raftsim.server.storage.wal import WalSettings

PEERS_JSON: Final = "peers.json"
PEERS_INFO: Final = "peers.info"
BACKUP_PREFIX: Final = "before-recovery-"
MAX_FILE_BYTES: Final = 1 << 20

_INFO: Final = """\
If this directory contains a peers.json file when the server starts, that file replaces the cluster's membership. Use it
only when a majority of the servers are permanently lost, so the cluster can't elect a leader or remove servers. If the
cluster has a leader, use 'raftsim operator raft remove-peer' instead.

1. Stop all remaining servers. Make sure the lost servers can't come back. The recovered cluster rejects them, but a
   majority of them would keep serving clients as a separate cluster.
2. Run 'raftsim operator raft logs' on each remaining server to find the most up-to-date log. That's the log whose last
   entry has the highest term. If the terms are equal, it's the one with the highest last index. A longer log isn't
   necessarily more up to date. Any entries that were stored only on the lost servers are gone.
3. Write the same peers.json on every remaining server. To get a starting point, run
   'raftsim operator raft peers-json -data-dir=DIR'. List only servers that still have their data, and join new servers
   later. The safest choice is a single voter: the server with the most up-to-date log.
4. Start the servers.

The file lists the members' current RPC addresses, which may be new:

["127.0.0.1:4647", "127.0.0.1:4657"]

Alternatively, it lists each member's ID (from server/node-id), its RPC address, and whether it's a non-voter:

[
  {"id": "adf4238a-882b-9ddc-4a9d-5b6758e4159e", "address": "127.0.0.1:4647", "non_voter": false},
  {"id": "8b6dda82-3103-11e7-93ae-92361f002671", "address": "127.0.0.1:4657", "non_voter": true}
]

If the file is invalid or doesn't list this server, the server won't start. Once the file has been applied, it's moved
along with the previous state to a directory named before-recovery-<time> next to this one. You can delete that
directory when the cluster is healthy again.
"""


def format_peers_json(members: Iterable[tuple[Server, bool]], raft_protocol: int) -> str:
    """Return the contents of a peers.json. Each member is paired with whether it's a voter."""
    if raft_protocol == 2:
        return json.dumps([server.address for server, _ in members])
    return json.dumps(
        [{"id": server.id, "address": server.address, "non_voter": not is_voter} for server, is_voter in members]
    )


def backup_name() -> str:
    return time.strftime(f"{BACKUP_PREFIX}%Y%m%dT%H%M%SZ", time.gmtime())


def complete_interrupted_recovery(server_dir: Path, files: FileSystem) -> list[str]:
    """Finish a recovery that a crash interrupted, and return messages for the operator. Raises StorageError."""
    backup_dir = complete_replacement(server_dir, PEERS_JSON, files)
    if backup_dir is None:
        return []
    return [f"completed an interrupted {PEERS_JSON} recovery; the old state is saved in {backup_dir}"]


def recover(
    server_dir: Path,
    owner: Identity,
    address: str,
    files: FileSystem,
    settings: WalSettings | None = None,
    configured: Sequence[Server] = (),
) -> list[str]:
    """Apply peers.json for `owner`, the server at `address`, and return messages for the operator.

    The data may have been written under another ID. The server may also get a new ID, so identify it again afterward.
    `configured` has the IDs that `raftsim.servers` specifies.

    Raises ConfigError if the file is invalid, or StorageError if the state can't be recovered.
    """
    path = server_dir / "raft" / PEERS_JSON
    peers = read_peers(path, files)
    if peers is None:
        return []
    old_id, old_members = _stored_members(server_dir, files, settings or WalSettings())
    known = old_members if protocol_of(old_id) == protocol_of(owner.server_id) else ()
    try:
        members, new_id = assign_ids(peers, Server(owner.server_id, address), (*known, *configured))
    except ValueError as error:
        raise ConfigError(f"{path}: {error}") from None
    if new_id != owner.server_id and any(server.id == owner.server_id for server in configured):
        raise ConfigError(
            f"{path}: the other servers can't tell that {address} has the ID {owner.server_id}, which raftsim.servers "
            'specifies. On every server, list objects with "id" and "address" instead'
        )
    result = replace_members(
        server_dir,
        members,
        files,
        whose=replace(owner, server_id=old_id),
        new_id=new_id,
        server_files={} if new_id == owner.server_id else {NODE_ID: new_id.encode()},
        order=PEERS_JSON,
        aside=backup_name(),
        settings=settings,
    )
    names = [f"{id}{'' if members.is_voter(id) else ' (non-voter)'}" for id in members.members()]
    summary = (
        f"{path}{log_markers.PEERS_JSON_APPLIED} Members: {', '.join(names)}. The log ends at index "
        f"{result.last_index} in term {result.last_term}. The new history is {result.history.id!r}, so servers "
        "without this file must rejoin with empty data directories. Any later entries are lost (see "
        f"'raftsim guide recover-from-quorum-loss'). The old state is saved in {result.aside}"
    )
    id_change = [] if new_id == old_id else [f"the recovery changed this server's ID from {old_id} to {new_id}"]
    return [summary, *id_change, *result.notes]


def _stored_members(server_dir: Path, files: FileSystem, settings: WalSettings) -> tuple[str, tuple[Server, ...]]:
    """Return the ID that the data was written under, and the members in it. Raises StorageError."""
    data = inspect(server_dir, files, settings.segment_bytes) if files.is_dir(server_dir / "raft" / WAL) else None
    if data is None or data.identity is None:
        raise StorageError(f"{server_dir / 'raft'}: no Raft state to recover")
    return data.identity.server_id, data.latest_config.servers


def reject_misplaced(data_dir: Path | None, server_dir: Path, files: FileSystem) -> None:
    """Raise ConfigError if there's a peers.json in the wrong place.

    This checks the location that Consul and Vault use, and the parents of the correct directory.
    """
    expected = server_dir / "raft" / PEERS_JSON
    directories = [server_dir]
    if data_dir:
        directories += [data_dir / "raft", data_dir]
    for path in (directory / PEERS_JSON for directory in directories):
        if path != expected and files.exists(path):
            raise ConfigError(f"{path}: this file is in the wrong directory; move it to {expected.parent} or delete it")


def write_peers_info(server_dir: Path, files: FileSystem) -> None:
    """Write peers.info if it doesn't exist. Raises OSError."""
    raft = server_dir / "raft"
    if not files.exists(raft / PEERS_INFO):
        publish(files.directory(raft), PEERS_INFO, _INFO.encode())


@reader(ConfigError, example='["10.0.0.1:4647", "[::1]:4647"]', filename=PEERS_JSON)
@reader(
    ConfigError,
    example='[{"id": "adf4238a-882b-9ddc-4a9d-5b6758e4159e", "address": "n1:4647", "non_voter": false}]',
    filename=PEERS_JSON,
)
def read_peers(path: Path, files: FileSystem) -> list[Peer] | None:
    """Return the entries in a peers.json file, or None if there's no file.

    Raises ConfigError with the cause and location of any error.
    """
    if (content := read_file(path, MAX_FILE_BYTES + 1, files)) is None:
        return None
    try:
        return _peers(_parse(within_size(content, MAX_FILE_BYTES)))
    except ValueError as error:
        raise ConfigError(f"{path}: {error}") from None


def _parse(content: bytes) -> Any:
    try:
        return load_json(content)
    except json.JSONDecodeError as error:
        raise ValueError(f"line {error.lineno}, column {error.colno}: invalid JSON: {error.msg}") from None
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise ValueError(f"line {line}: invalid encoding: save the file as UTF-8") from None


def _peers(document: Any) -> list[Peer]:
    if not isinstance(document, list):
        raise ValueError("expected a list of servers")
    if len(document) > MAX_SERVERS:
        raise ValueError(f"too many servers: got {len(document)}, but the maximum is {MAX_SERVERS}")
    peers = []
    for number, entry in enumerate(document, 1):
        try:
            peers.append(_peer(entry))
        except ValueError as error:
            raise ValueError(f"server {number}: {error}") from None
    if all(peer.non_voter for peer in peers):
        raise ValueError("at least one server must be a voter" if peers else "the list of servers is empty")
    return peers


def _peer(entry: Any) -> Peer:
    if isinstance(entry, str):
        endpoint(entry)
        return Peer(entry)
    if not isinstance(entry, dict):
        raise ValueError('expected an address, such as "127.0.0.1:4647", or an object with "id" and "address"')
    # Keys are case-insensitive, as they are in the Go JSON decoder that Nomad uses.
    fields = {key.lower(): value for key, value in entry.items()}
    id = fields.get("id")
    address = fields.get("address")
    non_voter = fields.get("non_voter", False)
    if not isinstance(id, str) or not isinstance(address, str) or not isinstance(non_voter, bool):
        raise ValueError("id and address must be strings, and non_voter must be true or false")
    endpoint(address)
    if uuid := as_uuid(id):
        return Peer(address, uuid, non_voter)
    try:
        endpoint(id)  # an ID in Raft protocol 2, which may be the server's old address
    except ValueError:
        raise ValueError(f"id {quoted(id)} isn't a UUID or an address") from None
    return Peer(address, non_voter=non_voter)

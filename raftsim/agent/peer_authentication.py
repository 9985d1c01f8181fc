"""Keep a server with ACLs from having peers that it can't authenticate.

A peer receives every token and variable, so ACLs would protect nothing if any program could become one. Such a server
may only run alone.
"""

from pathlib import Path
from typing import Final

from raftsim.agent import ConfigError
from raftsim.agent.peers_json import PEERS_JSON, read_peers
from raftsim.network.tls.settings import TlsSettings
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEARNER, VOTER
from raftsim.server.requests import ChangeMembership, ContactServers, Join, Request
from raftsim.server.storage.file_system import FileSystem

_STEPS: Final = (
    "Generate a key with 'raftsim operator gossip keyring generate', and set it as server.encrypt on every server. "
    "If other servers are running without it, also set raftsim.encrypt_verify to false, and restart the servers one "
    "at a time. Then remove raftsim.encrypt_verify, and restart each one again. "
    "Instead of a key, you can set both tls.rpc and tls.verify_server_hostname"
)


def cluster_key(secret: bytes, tls: TlsSettings, *, verify: bool, has_acls: bool) -> ClusterKey:
    return ClusterKey(secret, verify, is_closed=has_acls and not (secret or tls.authenticates_servers))


def open_port_warnings(key: ClusterKey, tls: TlsSettings, *, has_acls: bool) -> list[str]:
    """Return a warning while a key is being introduced, which is the only time that a stranger can join."""
    if not (has_acls and key.secret) or key.verify or tls.authenticates_servers:
        return []
    danger = "anyone who can reach the RPC port can join as a server and read all data"
    return [
        f"raftsim.encrypt_verify is false, so {danger}. Once every server has the key, restart without that setting"
    ]


def unauthenticated(reason: str) -> ConfigError:
    """Return the error for a server that would have peers. `reason` says what makes it need them."""
    return ConfigError(f"ACLs are enabled and {reason}, but this server can't authenticate its peers. {_STEPS}")


def require_no_stored_peers(restored: Restored, own_id: str) -> None:
    """Raise ConfigError if the latest configuration on disk has another server."""
    configs = (entry.data for entry in reversed(restored.entries) if isinstance(entry.data, Config))
    latest = next(configs, restored.snapshot.config if restored.snapshot else Config())
    if others := [server.address for server in latest.servers if server.id != own_id]:
        raise unauthenticated(f"the cluster has other members ({', '.join(others)})")


def require_no_recovered_peers(server_dir: Path, files: FileSystem) -> None:
    """Raise ConfigError if peers.json lists another server. Applying that file can't be undone."""
    path = server_dir / "raft" / PEERS_JSON
    if len(read_peers(path, files) or ()) > 1:
        raise unauthenticated(f"{path} lists other servers")


def seeks_peers(request: Request, own: tuple[str, str]) -> bool:
    """Return whether `request` would contact or add another server. `own` is this server's ID and address."""
    if isinstance(request, ChangeMembership):
        return any(op in (LEARNER, VOTER) and (id or address) not in own for op, id, address in request.changes)
    return isinstance(request, ContactServers) or (isinstance(request, Join) and request.id not in own)

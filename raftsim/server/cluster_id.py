"""Generation of cluster IDs, which keep the servers, data, and clients of different clusters apart.

A cluster keeps its ID through a forced recovery, and an operator can reuse an ID. See history.py for the identity that
changes in those cases.
"""

import hashlib
from collections.abc import Iterable
from typing import Final

from raftsim.raft.config import Server

_ID_CHARS: Final = 16


def new_cluster_id(initial_servers: Iterable[Server], nonce: str) -> str:
    """Return the ID of a new cluster. `nonce` is a random string that no other bootstrap uses."""
    return short_digest(f"{_listing(initial_servers)}{nonce}\n")


def cluster_conflict(peer_name: str, peer_cluster_id: str, own_cluster_id: str) -> str:
    """Return why this server must not connect to a peer, or "" if both belong to the same cluster.

    Neither server can tell which of the two is stale, so the message is worded to apply to both.
    """
    if peer_cluster_id == own_cluster_id:
        return ""
    return (
        f"{printable(peer_name)} belongs to cluster {peer_cluster_id!r}, but this server belongs to "
        f"{own_cluster_id!r}. One of them may have data from an earlier cluster on the same addresses. Stop the server "
        "whose data you don't need, move its data directory aside, and restart it"
    )


def printable(peer_name: str) -> str:
    """Quote a name that could otherwise forge log lines."""
    return peer_name if peer_name.isprintable() else repr(peer_name)


def _listing(servers: Iterable[Server]) -> str:
    return "".join(f"{server.id} {server.address}\n" for server in sorted(servers, key=lambda server: server.id))


def short_digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:_ID_CHARS]

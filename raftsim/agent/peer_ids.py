"""Give the servers in a peers.json their Raft IDs, whichever format the file has. This module does no I/O.

Survivors can't consult each other, so an ID depends only on what they share: the file, the Raft protocol, and the old
members. If they still disagree, they get different histories and reject each other (server/history.py).
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from raftsim.agent.server_files import as_uuid, node_id_for
from raftsim.base.address_spelling import normalized, stored_spelling
from raftsim.raft.config import Config, Server, check


@dataclass(frozen=True, slots=True)
class Peer:
    """An entry in peers.json. `uuid` is "" if the entry only has an address."""

    address: str
    uuid: str = ""
    non_voter: bool = False


def protocol_of(id: str) -> int:
    return 2 if as_uuid(id) is None else 3


def assign_ids(peers: Sequence[Peer], own: Server, known: Sequence[Server]) -> tuple[Config, str]:
    """Return the new members, and the ID that the server `own` has among them. Raises ValueError.

    The `known` servers keep their IDs, even if they use the other Raft protocol.
    """
    protocol = protocol_of(own.id)
    stored = [server.address for server in (*known, own)]
    peers = [replace(peer, address=stored_spelling(normalized(peer.address), stored)) for peer in peers]
    own_entry = _own_entry(peers, own)

    def id_of(peer: Peer) -> str:
        if peer is not own_entry:
            return _raft_id(peer, protocol, known)
        if protocol == 2 or peer.uuid or len(peers) == 1:
            return own.id
        # The other survivors only have this server's address, so it must take the ID that they'll expect there.
        return _raft_id(peer, protocol, [server for server in known if protocol_of(server.id) == protocol])

    servers: list[Server] = []
    for number, peer in enumerate(peers, 1):
        server = Server(id_of(peer), peer.address)
        for key in ("id", "address"):
            if any(getattr(server, key) == getattr(other, key) for other in servers):
                raise ValueError(f"server {number}: duplicate {key} {getattr(server, key)}")
        servers.append(server)
    if own_entry is None:
        description = own.address if protocol == 2 else f"{own.address}, ID {own.id}"
        raise ValueError(f"this server ({description}) isn't listed")
    voters = sorted(id_of(peer) for peer in peers if not peer.non_voter)
    learners = sorted(id_of(peer) for peer in peers if peer.non_voter)
    return check(Config(tuple(voters), learners=tuple(learners), servers=tuple(servers))), id_of(own_entry)


def _own_entry(peers: Sequence[Peer], own: Server) -> Peer | None:
    by_id = [peer for peer in peers if peer.uuid == own.id]
    by_address = [peer for peer in peers if peer.address == own.address and (protocol_of(own.id) == 2 or not peer.uuid)]
    return next(iter(by_id or by_address), None)


def _raft_id(peer: Peer, protocol: int, known: Sequence[Server]) -> str:
    for server in known:
        if peer.uuid == server.id or (not peer.uuid and peer.address == server.address):
            return server.id
    uses_protocol_2 = protocol == 2 or any(peer.uuid == node_id_for(server.id) for server in known)
    return peer.address if uses_protocol_2 else peer.uuid or node_id_for(peer.address)

"""Keeps an initial server's vote with one disk if a disk is replaced during the bootstrap (raft/disk_incarnation.py).

An initial configuration that lists the disks needs nothing else. One that a release before 0.5.0 stored gives the
votes to founders instead. Until the first election, a new disk can then become a founder even though the old disk
already is one. If the old disk returned later, it would vote without the entries that the new disk has acknowledged.

Each initial server therefore records which disks the others have before it confirms them, and later members copy
that record. A founder that restarts without any entry from a leader is only accepted with the recorded disk. Rejecting
it loses nothing, because it has acknowledged nothing.

A forced recovery also makes founders, because its survivors can't know each other's disks. An operator could recover
two disks of one server, so the members of a recovered history record the first disk of each founder that they meet.
"""

from collections.abc import Iterable

from raftsim.raft.config import Server
from raftsim.raft.log import EntryId, HardState
from raftsim.server.cluster_id import printable
from raftsim.server.history import Recovery
from raftsim.server.peer_messages import PeerInfo

# The IDs and incarnations of initial servers. The incarnation is 0 if the server's release doesn't report it.
type InitialDisks = tuple[tuple[str, int], ...]


def lists_disks(initial_servers: Iterable[Server]) -> bool:
    return any(server.incarnation for server in initial_servers)


def without_disks(servers: Iterable[Server]) -> tuple[Server, ...]:
    return tuple(Server(server.id, server.address) for server in servers)


def with_disk(disks: InitialDisks, server_id: str, incarnation: int) -> InitialDisks:
    return tuple({**dict(disks), server_id: incarnation}.items())


def is_empty_founder(hard: HardState, last: EntryId, recovery: Recovery | None) -> bool:
    """Return whether a disk has a founder's vote, but no entry from a leader of its history."""
    last_term, last_index = last
    return hard.founder and (last_index <= 1 if recovery is None else last_term < recovery.term)


def founder_conflict(disks: InitialDisks, founder: PeerInfo, incarnation: int) -> str:
    """Return why an empty founder must be rejected, or "" if no other disk is known to have taken its place."""
    if dict(disks).get(founder.id, 0) in (0, incarnation):
        return ""
    name = printable(founder.name)
    return (
        f"{name} has a data directory that was replaced before the first election after a bootstrap or a recovery. "
        f"Put the other directory back, or move this one aside, and restart {name}"
    )

"""Finds the running servers whose network links keep a cluster from electing a leader."""

from collections.abc import Sequence

from raftsim.ops.why.cluster_state import ClusterState
from raftsim.ops.why.leadership import LEASE_S
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import State
from raftsim.products.observation import Reachability


def has_blocked_port(server: Server, cluster: ClusterState) -> bool:
    """Return whether connections to this server's Raft port time out, although another server's port responds."""
    return server.port is Reachability.UNREACHABLE and any(other.port is Reachability.OK for other in cluster.servers)


def cut_off_servers(cluster: ClusterState) -> list[Server]:
    """Return the servers without a working link. If nothing shows which end of a link is at fault, return both."""
    if cluster.in_state([State.UNKNOWN], cluster.voters):
        return []  # any server may have a working link to that voter
    suspects = _suspects(cluster)
    isolated = [server for server in suspects if _is_isolated(server, suspects)]
    if isolated:
        return isolated
    voters = [server for server in suspects if server.member.voter]
    return [server for server in voters if _is_lost_by_all(server, voters)]


def is_deadlocked_pair(cluster: ClusterState) -> bool:
    """Return whether the cluster is just two running voters that stay leaderless. Gossip can be slow to notice."""
    is_pair = len(_suspects(cluster)) == len(cluster.voters) == len(cluster.members) == 2
    return is_pair and cluster.has_quorum is False and cluster.leaderless_s >= LEASE_S


def _suspects(cluster: ClusterState) -> list[Server]:
    """Return the running members, except those with a known problem, which would explain their broken links."""
    running = cluster.in_state([State.LEADERLESS], cluster.members)
    return [server for server in running if server.response and not has_blocked_port(server, cluster)]


def _is_isolated(server: Server, servers: Sequence[Server]) -> bool:
    others = [other for other in servers if other is not server]
    return bool(others) and all(_has_lost(server, other) or _has_lost(other, server) for other in others)


def _is_lost_by_all(server: Server, servers: Sequence[Server]) -> bool:
    others = [other for other in servers if other is not server]
    return bool(others) and all(_has_lost(other, server) for other in others)


def _has_lost(server: Server, other: Server) -> bool:
    """Return whether `server` reports that it has lost contact with `other`."""
    neighbors = server.response.neighbors if server.response else ()
    states = {peer.alive for peer in neighbors if peer.member.address == other.member.address}
    return states == {False}

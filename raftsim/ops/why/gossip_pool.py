"""Finds the servers that share a cluster's gossip pool without being its members."""

from collections.abc import Sequence

from raftsim.ops.why.roster import Server
from raftsim.products.observation import Member, Observation, Reachability, Survey


def is_in_pool(observation: Observation, own: Sequence[Observation]) -> bool:
    """Return whether an observation of another cluster came from a live gossip neighbor of the servers in `own`."""
    return any(_describes(observation, member) for member in _live_servers(own))


def find_strays(
    survey: Survey, own: Sequence[Observation], servers: Sequence[Server], *, trusts_ports: bool
) -> list[Member]:
    """Return the live neighbors that aren't in the configuration, and that only gossip knows about."""
    if not any(server.listed and server.member.id for server in servers):
        return []  # a list of peer addresses omits the non-voters
    latest = survey.rounds[-1]
    stopped = (Reachability.REFUSED, Reachability.SILENT) if trusts_ports else ()  # gossip is slow to notice that
    return [
        member
        for member in _live_servers(own)
        if not any(server.is_called(member.id) or server.is_called(member.address) for server in servers)
        and not any(_describes(observation, member) for observation in latest.observations)
        and latest.ports.get(member.address) not in stopped
    ]


def _live_servers(observations: Sequence[Observation]) -> list[Member]:
    neighbors = [peer for seen in observations for peer in seen.neighbors if peer.member.id and not peer.over_raft]
    failed = {peer.member.id for peer in neighbors if not peer.alive}
    return list({peer.member.id: peer.member for peer in neighbors if peer.member.id not in failed}.values())


def _describes(observation: Observation, member: Member) -> bool:
    return member.address == (observation.raft_address or (observation.leader if observation.is_leader else None))

"""Decide what the model of an observed cluster contains, and how much of it is known."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto

from raftsim.base.quoting import quoted
from raftsim.ops.twin.scenario_names import server_names, zone_names
from raftsim.products.observed_cluster import Observed, Server, Unreadable
from raftsim.scenario.language.read_cluster import MAX_NODES, MAX_PRODUCT_TEXT


class Uncertainty(Enum):
    """A reason why the membership is unknown."""

    NOT_LISTED = auto()  # no output lists the members
    CONFLICT = auto()  # the outputs disagree
    SPLIT = auto()  # other servers may have formed a separate cluster
    NO_LEADER = auto()  # a quorum seems to be up but has no leader, so the list can't explain the cluster's state


@dataclass(frozen=True, slots=True)
class ClusterModel:
    observed: Observed
    servers: tuple[Server, ...]  # all voters, and as many non-voters as a scenario has room for
    names: Mapping[str, str]  # by ID
    zones: Mapping[str, str]  # by real zone
    uncertainty: Uncertainty | None

    @property
    def leader(self) -> str:
        """The leader's name, or "" if it's unknown or unavailable."""
        leaders = (server for server in self.servers if server.leader and _can_vote(server))
        return next((self.names[server.id] for server in leaders), "")

    @property
    def omitted(self) -> int:
        """The number of non-voters that don't fit in the scenario."""
        return max(len(self.observed.servers) - len(self.servers), 0)


def build_model(observed: Observed) -> ClusterModel:
    """Model a merged description of a cluster. Raises Unreadable if a scenario can't represent it."""
    servers = observed.servers
    if not observed.lists_members and all(server.voter is False for server in servers):
        servers += (Server("", has_real_id=False),)  # every cluster has a voter, and every scenario needs one
    _validate(servers, observed)
    voters = [server for server in servers if server.voter is not False]
    non_voters = [server for server in servers if server.voter is False][: MAX_NODES - len(voters)]
    modeled_ids = {server.id for server in (*voters, *non_voters)}
    modeled = tuple(_as_modeled(server, observed) for server in servers if server.id in modeled_ids)
    return ClusterModel(observed, modeled, server_names(modeled), zone_names(modeled), _uncertainty(observed, voters))


def _validate(servers: Sequence[Server], observed: Observed) -> None:
    ids: set[str] = set()
    addresses: set[str] = set()
    for server in servers:
        if max(len(server.id), len(server.name)) > MAX_PRODUCT_TEXT:
            raise Unreadable(f"has an ID or a name that's longer than {MAX_PRODUCT_TEXT} characters")
        if server.has_real_id and not server.id:
            raise Unreadable("lists a server with an empty ID")
        if server.id in ids or (server.address and server.address in addresses):
            raise Unreadable(f"lists the server {quoted(server.id)} or its address twice")
        ids.add(server.id)
        addresses.add(server.address)
    leader_count = sum(server.leader is True for server in servers)
    if leader_count > 1:
        raise Unreadable(
            f"shows {leader_count} leaders. If they're in different regions, add the output of "
            f"'{observed.facts.members}'. Otherwise, diagnose the cluster with 'raftsim why'"
        )
    voter_count = sum(server.voter is not False for server in servers)
    if not voter_count:
        raise Unreadable("lists no voters")
    if voter_count > MAX_NODES:
        hint = "" if observed.lists_members else f". Add the output of '{observed.facts.members}'"
        raise Unreadable(f"lists {voter_count} servers that may vote, but raftsim simulates at most {MAX_NODES}{hint}")


def _as_modeled(server: Server, observed: Observed) -> Server:
    """Mark a vote as unknown if the outputs disagree about the members."""
    return replace(server, voter=None) if observed.has_conflict and server.voter else server


def _uncertainty(observed: Observed, voters: Sequence[Server]) -> Uncertainty | None:
    if observed.may_be_split:
        return Uncertainty.SPLIT
    if observed.has_conflict:
        return Uncertainty.CONFLICT
    if not observed.lists_members:
        return Uncertainty.NOT_LISTED
    leader_flags = {server.leader for server in observed.servers}
    is_leaderless = False in leader_flags and True not in leader_flags
    has_quorum = sum(map(_can_vote, voters)) > len(voters) // 2
    return Uncertainty.NO_LEADER if is_leaderless and has_quorum else None


def _can_vote(server: Server) -> bool:
    return server.voter is not False and server.up is not False and not server.sealed

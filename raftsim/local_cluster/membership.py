"""Determine each server's membership from one round of statuses."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from raftsim.local_cluster.cluster_status import Membership, NodeStatus
from raftsim.raft.roles import LEADER
from raftsim.server.committed_configurations import CommittedConfigurations, votes_of
from raftsim.server.status_types import ConfigurationStatus, ServerStatus


def current_configuration(statuses: Sequence[NodeStatus]) -> ConfigurationStatus | None:
    """Return the newest committed configuration, or None if the responding servers can't prove which one that is.

    Earlier rounds aren't used, because any client can change the membership between two rounds.
    """
    responses = [status.raft for status in statuses if status.raft]
    confirmed = [raft for raft in responses if _has_majority(raft, responses)]
    if len({raft.get("history_id") for raft in confirmed} - {None}) > 1:
        return None  # A forced recovery left two clusters, whose indexes can't be compared.
    configurations = CommittedConfigurations()
    for raft in confirmed:
        configurations.note(raft["id"], raft["configuration"])
    return configurations.newest()


def with_membership(
    statuses: Sequence[NodeStatus], ids: Mapping[str, str], was_member: Callable[[str, int], bool]
) -> list[NodeStatus]:
    """Return the statuses with their `membership` set.

    `ids` maps names to Raft IDs. `was_member` receives a non-member's name and the current configuration's index, and
    returns whether the server is known to have been a member before that.
    """
    configuration = current_configuration(statuses)
    if configuration is None:
        return list(statuses)
    votes = votes_of(configuration)
    addresses = {server["address"] for server in configuration["servers"]}

    def membership(status: NodeStatus) -> Membership:
        id = status.raft["id"] if status.raft else ids[status.name]
        if id in votes:
            return Membership.VOTER if votes[id] else Membership.NON_VOTER
        if status.rpc_address in addresses:  # Its ID may have changed, as in a Raft protocol upgrade.
            return Membership.UNKNOWN
        return Membership.REMOVED if was_member(status.name, configuration["index"]) else Membership.NONE

    return [replace(status, membership=membership(status)) for status in statuses]


def selectable(statuses: Sequence[NodeStatus]) -> list[NodeStatus]:
    """Return the servers that a role can select.

    These are the members. Roles must also work without a quorum, so a server of unknown membership qualifies if every
    reported configuration lists it.
    """
    reported = [votes for status in statuses if status.raft and (votes := votes_of(status.raft["configuration"]))]

    def qualifies(status: NodeStatus) -> bool:
        if status.membership is not Membership.UNKNOWN or status.raft is None:
            return status.membership.is_member
        if status.role == LEADER:  # Lagging servers may not have heard of it yet.
            return True
        if not reported:  # In some products, only the leader reports a configuration.
            return status.raft["leader"] is not None
        return all(status.raft["id"] in votes for votes in reported)

    return [status for status in statuses if qualifies(status)]


def _has_majority(reporter: ServerStatus, responses: Sequence[ServerStatus]) -> bool:
    """Return whether most voters in a server's configuration have the same one, or follow that server as their leader.

    A later configuration couldn't have been committed without one of them.
    """
    votes = votes_of(reporter["configuration"])

    def agrees(raft: ServerStatus) -> bool:
        follows = raft["leader"] == reporter["id"] and raft["term"] == reporter["term"]
        return follows or votes_of(raft["configuration"]) == votes

    agreeing = [raft for raft in responses if votes.get(raft["id"]) and agrees(raft)]
    return 2 * len(agreeing) > sum(votes.values())

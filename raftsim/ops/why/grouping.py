"""Groups the observations of one round by the cluster that each server belongs to."""

from collections.abc import Sequence

from raftsim.products.observation import Observation, Source, host_in

Group = list[Observation]


def group_by_cluster(observations: Sequence[Observation]) -> list[Group]:
    """Return at least one group. The main cluster comes first, and also gets the observations that show no cluster."""
    groups: list[Group] = []
    unattached = []
    for observation in sorted(observations, key=_authority, reverse=True):
        if not observation.cluster_id and not observation.known_members:
            unattached.append(observation)
            continue
        candidates = [group for group in groups if _same_cluster(group, observation)]
        followed = [group for group in candidates if _follows(observation, group[0])]
        if candidates:
            (followed or candidates)[0].append(observation)
        else:
            groups.append([observation])
    main, *others = sorted(groups, key=_importance, reverse=True) or [[]]
    return [main + unattached, *others]


def _authority(observation: Observation) -> tuple[bool, int, int]:
    return bool(_proven_leader(observation)), len(observation.known_members), observation.term or 0


def _importance(group: Group) -> tuple[bool, int, int, bool]:
    """Rank a cluster by its size. An address that's only listed can belong to an unrelated cluster on this machine."""
    sources = {observation.source for observation in group}
    size = max(len(group), *(len(observation.known_members) for observation in group))
    has_followers = any(not observation.is_leader for observation in group)
    return sources != {Source.LISTED}, max(size, 1 + has_followers), len(group), Source.GIVEN in sources


def _same_cluster(group: Group, observation: Observation) -> bool:
    anchor = group[0]
    cluster_ids = {other.cluster_id for other in group} - {""}
    if observation.cluster_id and cluster_ids - {observation.cluster_id}:
        return False
    anchor_leader, own_leader = _proven_leader(anchor), _proven_leader(observation)
    if anchor_leader and own_leader and anchor.known_members and observation.known_members:
        if _has_address(anchor, anchor_leader, own_leader) or _has_address(observation, own_leader, anchor_leader):
            return True  # it's the same leader, but one of the responses has no IDs
        # A forced recovery keeps the cluster ID, but produces a leader whose configuration lacks the other leader.
        return _lists(anchor, own_leader) and _lists(observation, anchor_leader)
    if observation.cluster_id in cluster_ids:
        return True
    return any(_share_members(other, observation) for other in group)


def _share_members(first: Observation, second: Observation) -> bool:
    if all(member.id for member in (*first.known_members, *second.known_members)):
        return any(_lists(first, member.id) for member in second.known_members)
    shares_address = any(_lists(first, member.address) for member in second.known_members)
    return shares_address and not _started_over(first, second) and not _started_over(second, first)


def _started_over(server: Observation, other: Observation) -> bool:
    """Return whether a server has bootstrapped a new cluster at the address of one of the other server's members.

    Such a server keeps its address, so only an ID could show that it's still a member.
    """
    if _proven_leader(server):
        return _leads_without(server, other)
    # It steps down whenever the old cluster's leader contacts it, but its configuration still lists only itself.
    hosts = [host_in(member.address) for member in server.known_members]
    return hosts == [host_in(server.address)] and len(other.known_members) > 1


def _leads_without(leader: Observation, other: Observation) -> bool:
    """Return whether a server leads without the other server, and without a majority of that server's members."""
    if _proven_leader(other):
        return False
    missing = [member for member in other.known_members if not _lists(leader, member.address)]
    if len(missing) == 1 and _follows(other, leader):  # the follower may not have received the latest removal yet
        return False
    return 2 * len(missing) >= len(other.known_members)


def _proven_leader(observation: Observation) -> str:
    """Return the ID or Raft address of the leader if the observation came from it, directly or forwarded."""
    if observation.report:
        return observation.report.leader
    return (observation.id or observation.leader or "") if observation.is_leader else ""


def _lists(observation: Observation, key: str) -> bool:
    return any(key in (member.id, member.address) for member in observation.known_members)


def _has_address(observation: Observation, id: str, address: str) -> bool:
    return any((member.id, member.address) == (id, address) for member in observation.known_members)


def _follows(observation: Observation, anchor: Observation) -> bool:
    leader = observation.leader
    if not leader:
        return False
    return leader in (anchor.id, anchor.raft_address, anchor.leader) or host_in(leader) == host_in(anchor.address)

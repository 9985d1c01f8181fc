"""Read-only queries about a simulated cluster, such as its leader, its members, and whether it has converged."""

from collections.abc import Collection

from raftsim.raft.config import Config
from raftsim.raft.quorum import vote_result
from raftsim.raft.raft import Raft
from raftsim.sim.world import World


def raft_of(world: World, name: str) -> Raft | None:
    node = world.hosts[name].node
    return node.raft if node is not None else None


def has_quorum(config: Config, ids: Collection[str]) -> bool:
    """Return whether the servers with these IDs form a quorum of `config`."""
    return vote_result(config.voters, config.outgoing, dict.fromkeys(ids, True)) == "won"


def wipeable(world: World) -> bool:
    """Return whether at least three voters agree on the configuration, with all members up and no disk lost."""
    assert world.checkers is not None
    committed = world.checkers.expected.committed
    _, config = committed.config_at(committed.last)
    if config is None or config.joint or config.returning or len(config.voters) < 3:
        return False
    for id in config.members():
        raft = raft_of(world, world.name_of(id))
        if raft is None or raft.config != config:
            return False
        if config.is_voter(id) and not config.has_vote(id, raft.bootstrap.incarnation):
            return False
    return True


def all_voters_have_their_disks(world: World, dead: Collection[str] = ()) -> bool:
    """Return whether the leader knows that every voter, except the `dead` servers, has a disk with a valid vote."""
    leader = world.leader()
    raft = raft_of(world, leader) if leader else None
    if raft is None or not raft.open_to_change:
        return False
    for id in raft.config.members():
        name = world.name_of(id)
        if name in dead:
            continue
        # The leader may revoke a vote even if the server has since proved that it's one of the initial servers.
        if id in raft.config.returning or (id in raft.progress and raft.progress[id].lost_disk):
            return False
        server = raft_of(world, name)
        if raft.config.is_voter(id) and (server is None or not raft.config.has_vote(id, server.bootstrap.incarnation)):
            return False
    return True


def leading(world: World) -> Raft:
    """Return the leader's Raft state."""
    leader = world.leader()
    raft = raft_of(world, leader) if leader else None
    assert raft is not None, "no leader"
    return raft


def members(world: World) -> list[str]:
    """Return the names of the cluster's members, according to the leader."""
    return [world.name_of(id) for id in leading(world).config.members()]


def settled(world: World) -> bool:
    """Return whether a leader is ready and no membership change is in progress."""
    return world.leader() is not None and leading(world).open_to_change


def converged(world: World, broken: Collection[str] = ()) -> bool:
    """Return whether the cluster is settled and every member that isn't in `broken` has applied the whole log."""
    leader = world.leader()
    raft = raft_of(world, leader) if leader else None
    if raft is None or not raft.open_to_change:
        return False
    names = [world.name_of(id) for id in raft.config.members()]
    nodes = [world.hosts[name].node for name in names if name not in broken]
    return bool(nodes) and all(node is not None and node.applied_index == raft.log.last_index for node in nodes)

"""Reproducers for mutants that break a promise to a client. No second client is needed to expose the harm."""

from typing import Final

from raftsim.bughunt.mutants.reproducer_functions.cluster_setup import write
from raftsim.bughunt.swarm.client_requests import get, index_of, put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.variable_commands import delete_command
from raftsim.raft.roles import LEARNER
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import ChangeMembership, Command, Query, ReadMembership, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged
from raftsim.storm.promises.client_rules import ClientRules

_SNAPSHOT_EVERY_ENTRY: Final = NodeSettings(snapshot_threshold_entries=1, trailing_entries=0)


def checked_cluster(
    seed: int, settings: Settings | None = None, node_settings: NodeSettings | None = None
) -> tuple[World, str, str]:
    """Start three servers whose promises are checked. Returns the simulation, the leader, and a follower."""
    world = World(3, seed=seed, settings=settings, node_settings=node_settings)
    ClientRules(world).on_violation = world.violations.append
    leader = elected(world)
    assert world.run_until(lambda: converged(world), 10)
    return world, leader, next(name for name in world.names if name != leader)


def leader_crashes_after_forwarded_write(seed: int) -> None:
    world, leader, follower = checked_cluster(seed)
    node = world.hosts[leader].node
    assert node is not None
    last_index = node.raft.log.last_index
    world.submit(follower, put("key", "once"))
    assert world.run_until(lambda: node.raft.log.last_index > last_index, 1)
    world.crash(leader)
    world.run(3)


def leader_isolated_with_write(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    world.isolate(leader)
    world.submit(leader, put("key", "in doubt"))
    world.run(2)
    world.heal()
    world.run(1)


def delete_with_old_index(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    old_index = index_of(world.request(leader, put("key", "old")))
    world.request(leader, put("key", "new"))
    world.request(leader, Command(delete_command("default", "key", old_index)))


def two_voters_demoted(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    changes = tuple((LEARNER, world.ids[name], "") for name in world.names if name != leader)
    world.request(leader, ChangeMembership(changes))


def leadership_transferred(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    world.request(leader, TransferLeadership())


def peers_listed(seed: int) -> None:
    world, _, follower = checked_cluster(seed)
    world.request(follower, ReadMembership())


def stale_read_after_crash(seed: int) -> None:
    world, _, follower = checked_cluster(seed)
    world.request(follower, put("key", "seen"))
    world.request(follower, get("key"))
    world.crash(follower)
    world.restart(follower)
    world.request(follower, Query(get("key").query, stale=True))


def watcher_behind_snapshot(seed: int) -> None:
    """Watch a variable on an isolated follower, which then learns of the change from a snapshot."""
    world, _, follower = checked_cluster(seed, node_settings=_SNAPSHOT_EVERY_ENTRY)
    index = index_of(world.request(follower, put("key/0", "first")))
    world.request(follower, get("key/0"))
    world.isolate(follower)
    world.submit(follower, Query(get("key/0").query, stale=True, after=index, wait_s=30))
    _write_and_heal(world)


def stream_behind_snapshot(seed: int) -> None:
    """Isolate the server whose event stream is checked, so that it learns of a change from a snapshot."""
    world, _, _ = checked_cluster(seed, node_settings=_SNAPSHOT_EVERY_ENTRY)
    write(world)
    world.isolate(world.names[0])
    _write_and_heal(world)
    write(world)
    world.run(0.2)


def _write_and_heal(world: World) -> None:
    world.run(2.5)  # The leader keeps entries for a follower that it has recently heard from.
    write(world)
    world.run(0.1)
    world.heal()
    world.run(2)

"""Reproducers for the snapshot mutants."""

from collections.abc import Callable

from raftsim.bughunt.mutants.reproducer_functions.cluster_setup import (
    require_restart,
    restart_after_power_loss,
    start_with_real_log,
    store_of,
    write,
)
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, heal_and_verify, require
from raftsim.server.faults.message_match import Match
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged


def newer_snapshot_corrupted(seed: int) -> None:
    """Corrupt the newer of a follower's two snapshots while the follower is down.

    The follower must start from the older snapshot and the log after it. The checkers are disabled because they would
    report the newer snapshot as lost.
    """
    world, _, follower = start_with_real_log(seed, _snapshot_every(40), checkers=False)
    write(world, 100)
    world.run(0.5)
    world.crash(follower)
    directory = f"{follower}/raft/snapshots"
    older, newer = store_of(world, follower).files.directory(directory).names()
    world.disk(follower).rot(f"{directory}/{newer}", 100)
    require_restart(world, follower)
    restored = world.hosts[follower].disk.restored().snapshot
    assert restored is not None
    assert older.endswith(f"{restored.index:016d}.snap")
    require(world, world.run_until(lambda: converged(world), 10), CONVERGENCE, "the cluster didn't converge")


def no_space_for_a_snapshot(seed: int) -> None:
    """Fill a follower's disk before it takes a snapshot. The log still has space in its preallocated file."""
    world, _, follower = start_with_real_log(seed, _snapshot_every(5))
    world.disk(follower).fill()
    write(world, 5)
    world.run(0.5)


def chunks_from_two_leaders(seed: int) -> None:
    """Kill the leader after a follower receives a snapshot's first chunk. The next leader sends a newer snapshot."""
    world, old, follower = start_with_real_log(seed, _snapshot_every(10))
    world.isolate(follower)
    write(world, 20)
    hold = world.hold(Match(kinds={"install"}, dst={world.ids[follower]}))
    world.heal()
    _wait(world, lambda: bool(hold.held))
    hold.deliver(1)
    _wait(world, lambda: bool(hold.held))
    world.crash(old)
    hold.drop(1)
    _wait(world, lambda: world.leader() is not None)
    world.restart(old)
    write(world, 20)
    world.run(0.5)  # for the newer snapshot to be saved
    hold.drop()  # These chunks may be from the same snapshot as the first.
    heal_and_verify(world)


def power_loss_after_snapshot_install(seed: int) -> None:
    """Cut a follower's power after it acknowledges a received snapshot. It must still have the snapshot."""
    world, _, follower = start_with_real_log(seed, _snapshot_every(10))
    world.isolate(follower)
    write(world, 30)
    world.heal()
    _wait(world, lambda: converged(world))
    assert world.hosts[follower].disk.restored().snapshot is not None
    restart_after_power_loss(world, follower)
    heal_and_verify(world)


def _snapshot_every(entries: int) -> NodeSettings:
    """Return settings that take a snapshot every `entries` entries and send it in small chunks."""
    return NodeSettings(snapshot_threshold_entries=entries, trailing_entries=0, snapshot_chunk_bytes=100)


def _wait(world: World, condition: Callable[[], bool]) -> None:
    assert world.run_until(condition, 10)

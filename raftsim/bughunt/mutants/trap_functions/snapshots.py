"""Traps for snapshot bugs."""

from __future__ import annotations

from collections.abc import Callable

from raftsim.bughunt.mutants.trap_functions.cluster_setup import (
    real_log,
    restart_after_power_cut,
    starts,
    store_of,
    write,
)
from raftsim.bughunt.swarm.cluster_queries import converged
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, demand, settle
from raftsim.server.faults.message_match import Match
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.world import World


def a_snapshot_rots(seed: int) -> None:
    """The newer of two snapshots is damaged while the follower is down. It must start from the older one and the log
    after it. No checkers run here: they would miss the newer snapshot.
    """
    world, _, follower = real_log(seed, _often(40), judges=False)
    write(world, 100)
    world.run(0.5)
    world.crash(follower)
    place = f"{follower}/raft/snapshots"
    older, newer = store_of(world, follower).files.directory(place).names()
    world.disk(follower).rot(f"{place}/{newer}", 100)
    starts(world, follower)
    restored = world.hosts[follower].disk.restored().snapshot
    assert restored is not None
    assert older.endswith(f"{restored.index:016d}.snap")
    demand(world, world.run_until(lambda: converged(world), 10), CONVERGENCE, "the cluster does not converge")


def no_space_for_a_snapshot(seed: int) -> None:
    """The disk of a follower is full when it takes a snapshot. The log has room in the file that it made in advance."""
    world, _, follower = real_log(seed, _often(5))
    world.disk(follower).fill()
    write(world, 5)
    world.run(0.5)


def chunks_of_two_leaders(seed: int) -> None:
    """A follower has the first chunk of a snapshot when the leader crashes. The next leader sends a newer snapshot."""
    world, old, follower = real_log(seed, _often(10))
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
    hold.deliver()
    settle(world)


def a_received_snapshot_at_a_power_cut(seed: int) -> None:
    """A follower receives and acknowledges a snapshot, and then loses power. It must still have the snapshot."""
    world, _, follower = real_log(seed, _often(10))
    world.isolate(follower)
    write(world, 30)
    world.heal()
    _wait(world, lambda: converged(world))
    assert world.hosts[follower].disk.restored().snapshot is not None
    restart_after_power_cut(world, follower)
    settle(world)


def _often(entries: int) -> NodeSettings:
    """Settings for a snapshot after this number of entries, sent in small chunks."""
    return NodeSettings(snapshot_threshold_entries=entries, trailing_entries=0, snapshot_chunk_bytes=100)


def _wait(world: World, condition: Callable[[], bool]) -> None:
    assert world.run_until(condition, 10)

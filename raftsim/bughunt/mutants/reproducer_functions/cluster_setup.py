"""Shared reproducer steps: start a cluster with byte-level disks, write to it, and restart its servers."""

from collections.abc import Iterable

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, SERVICE, elected, require
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk import BYTES, DiskModel
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World


def start_with_real_log(
    seed: int,
    node_settings: NodeSettings | None = None,
    *,
    checkers: bool = True,
    observers: Iterable[Observer] = (),
) -> tuple[World, str, str]:
    """Start three servers that run the real log on simulated files.

    Returns the simulation, the leader, and one of the followers.
    """
    disk = DiskModel(form=BYTES)
    world = World(3, seed=seed, disk=disk, node_settings=node_settings, checkers=checkers, observers=observers)
    leader = elected(world)
    return world, leader, next(name for name in world.names if name != leader)


def write(world: World, count: int = 1) -> None:
    """Write `count` values sequentially, and require each write to be acknowledged."""
    for number in range(count):
        outcome = world.request(elected(world), put(f"key/{number % 5}", f"at {world.now}"))
        require(world, outcome.kind == OK, SERVICE, f"a write wasn't acknowledged: {outcome.reason}")


def require_restart(world: World, name: str) -> None:
    """Restart a server, and require it to start successfully from its disk."""
    world.restart(name)
    halted = world.hosts[name].halted
    require(world, not halted, CONVERGENCE, f"{name} failed to start: {halted}")


def restart_after_power_loss(world: World, name: str) -> None:
    """Kill a server, discard all of its unsynced data, and require it to start again."""
    store = store_of(world, name)
    store.fate = "worst"
    world.crash(name)
    store.fate = "any"
    require_restart(world, name)


def store_of(world: World, name: str) -> ByteStore:
    store = world.hosts[name].disk.store
    assert isinstance(store, ByteStore)
    return store

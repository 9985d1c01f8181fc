"""Isolate a leader that holds a lease while clients keep reading, with skewed clocks."""

from collections.abc import Callable

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.settings import Settings
from raftsim.server.requests import OK
from raftsim.sim.world import World

DRIFT = 0.2
# Little is random: the other servers start an election soon after their promise has ended.
LEASES = Settings(lease_reads=True, max_clock_drift=DRIFT, fast_failover=False, election_timeout_max_s=0.53)


def cut_off(apart: float, settings: Settings = LEASES) -> tuple[World, int]:
    """Isolate the leader until its successor commits a write. The other clocks run `apart` times as fast.

    Return the world and the number of reads that the old leader served.
    """
    world = World(3, settings=settings, strict=False)
    old = elected(world)
    for name in world.names:
        world.set_clock(name, rate=1.0 if name == old else apart)
    assert world.request(old, put("key", "before")).kind == OK
    world.run(1)
    assert world.leader() == old
    world.isolate(old)
    answered = reads_until(world, old, lambda: world.leader() not in (None, old))
    new = world.leader() or ""
    written = world.submit(new, put("key", "after"))
    answered += reads_until(world, old, lambda: written.outcome is not None)
    assert written.outcome is not None
    assert written.outcome.kind == OK
    return world, answered + reads_until(world, old, lambda: False)


def reads_until(world: World, name: str, over: Callable[[], bool], within_s: float = 0.8) -> int:
    """Send `name` a read every millisecond. Returns how many of these reads were answered by the end."""
    asked, end = [], world.now + within_s
    while not over() and world.now < end:
        asked.append(world.submit(name, get("key")))
        world.run(0.001)
    return sum(each.outcome is not None and each.outcome.kind == OK for each in asked)

"""Fails a disk in the middle of its work, and then cuts its power. `Checkers` compare what each restart finds.

A storage bug only loses data after both faults, which a storm rarely aims at the same write.
"""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.client_requests import write
from raftsim.bughunt.swarm.final_repair import converge
from raftsim.faults.kinds.processes import Crash, Outage
from raftsim.server.requests import TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading, members

ROUNDS: Final = 4
WRITES: Final = (1, 3, 12)
VALUE_BYTES: Final = 100  # The longer bursts fill a log segment.
LAST_BYTES: Final = (60, 300)  # about a new term's first write, and about a burst's


def strain_disks(world: World, rng: Random, broken: Collection[str]) -> None:
    """The disks must store bytes. The `broken` servers are left alone. Raises InvariantViolated."""
    converge(world, broken)
    for _ in range(ROUNDS):
        raft = leading(world)
        leader = world.name_of(raft.id)
        healthy = [name for name in members(world) if name not in broken]
        name = rng.choice(healthy)
        _inject(world, name, rng)
        if rng.random() < 0.5:  # A new term writes the term, the vote, and an entry.
            world.submit(leader, TransferLeadership(id=world.ids[rng.choice(healthy)]))
        else:
            for _ in range(rng.choice(WRITES)):
                world.submit(leader, write(world, "strain", "x" * VALUE_BYTES))
        world.run(raft.settings.heartbeat_interval_s)
        world.disk(name).repair()
        world.faults.repair(Outage, name)
        converge(world, broken)
        world.faults.inject(Crash(name))
        world.faults.repair(Outage, name)
        converge(world, broken)


def _inject(world: World, name: str, rng: Random) -> None:
    disk = world.disk(name)
    match rng.choice(["fail", "fail", "cut_power", "cut_power", "fill"]):
        case "fail":
            disk.fail_once(rng.choice(["write", "sync", "sync"]))
        case "cut_power":
            disk.cut_power(rng.randrange(rng.choice(LAST_BYTES)))
        case _:
            disk.fill()

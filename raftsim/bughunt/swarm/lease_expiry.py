"""Lets a renewed lock expire in a healthy cluster. `ClientRules` compares the leader's decisions with the promises.

Every election restarts the leases, so a storm hides a lease that ends too early or too late.
"""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.final_repair import converge, elected
from raftsim.bughunt.swarm.lock_clients import LEASE_S, LOCK_DELAY_NS, RETRY_S
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command
from raftsim.server.requests import Command, RenewLock, TransferLeadership
from raftsim.sim.workload import NAMESPACE
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import members

PATH: Final = "last-lock"
HOLDER: Final = "last-holder"
LOCK_DELAY_S: Final = LOCK_DELAY_NS / 1e9


def let_lease_expire(world: World, rng: Random, broken: Collection[str]) -> None:
    """Renew a lock once in time, and once during its lock delay. Raises InvariantViolated."""
    converge(world, broken)
    leader = elected(world)
    renewal = RenewLock(NAMESPACE, PATH, HOLDER)
    command = acquire_command(NAMESPACE, PATH, None, round(world.now * 1e9), HOLDER, MIN_TTL_NS, LOCK_DELAY_NS)
    world.request(leader, Command(command))
    world.run(RETRY_S)

    stand_in = rng.choice([name for name in members(world) if name not in broken])
    _hand_over(world, stand_in, broken)
    world.request(stand_in, renewal)
    _hand_over(world, leader, broken)  # It must not go back to its earlier deadline.

    world.run(LEASE_S + LOCK_DELAY_S / 2)
    world.request(elected(world), renewal)
    world.run(LOCK_DELAY_S)
    converge(world, broken)


def _hand_over(world: World, name: str, broken: Collection[str]) -> None:
    if elected(world) != name:
        world.request(elected(world), TransferLeadership(id=world.ids[name]))
        converge(world, broken)

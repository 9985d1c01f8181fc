"""Reproducers for the lock mutants."""

from typing import Final

from raftsim.bughunt.mutants.reproducer_functions.promises import checked_cluster
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command
from raftsim.raft.settings import Settings
from raftsim.server.requests import Command, ReadState, RenewLock, TransferLeadership

_RENEWAL: Final = RenewLock("default", "lock", "holder")
_DELAY_NS: Final = 5 * 10**9


def _acquire(id: str) -> Command:
    return Command(acquire_command("default", "lock", None, 0, id, MIN_TTL_NS, _DELAY_NS))


def renewed_and_abandoned(seed: int) -> None:
    """Renew a lock twice in time and once too late, and then wait for its removal."""
    world, leader, follower = checked_cluster(seed, Settings(check_quorum=False))  # The clock jumps to save time.
    world.request(follower, _acquire("holder"))
    for jump_s in (0, 15, 15, 21, 6):
        world.set_clock(leader, jump_s=jump_s)
        world.run(0.3)
        world.request(follower, _RENEWAL)


def leadership_returns(seed: int) -> None:
    """Keep renewing a lock while its first leader is a follower for longer than a lease."""
    world, leader, follower = checked_cluster(seed)
    world.request(leader, _acquire("holder"))
    for target in (follower, leader):
        world.request(leader, _RENEWAL)
        world.request(elected(world), TransferLeadership(world.ids[target]))
        world.request(leader, _RENEWAL)
        world.set_clock(leader, jump_s=25)
        world.run(0.3)


def contested(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    for id in ("holder", "rival"):
        world.request(leader, _acquire(id))


def held_during_restore(seed: int) -> None:
    world, leader, _ = checked_cluster(seed)
    archive = list(world.request(leader, ReadState()).value.parts)
    world.request(leader, _acquire("holder"))
    restore = world.restore(leader, archive)
    assert world.run_until(lambda: restore.outcome is not None, 10)
    world.request(leader, _RENEWAL)

"""Reproducers that inject the swarm's membership change faults (see swarm/change_faults.py)."""

from random import Random

from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.bughunt.swarm.losses import Losses
from raftsim.raft.settings import Settings
from raftsim.sim.world import World


def one_voter_left(seed: int) -> None:
    """Restart the last remaining voter while the leader holds a lease from it."""
    faults, leader = _faults(seed, 2, Settings(lease_reads=True, fast_failover=False))
    faults.leave_one_voter(leader)


def disk_lost(seed: int) -> None:
    """Wipe one follower while the leader is demoting or removing the other."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_with_loss(leader, loss_first=False, isolated=False)


def disk_lost_while_isolated(seed: int) -> None:
    """Run `disk_lost` with the leader isolated, so it can reach neither the wiped follower nor the healthy one."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_with_loss(leader, loss_first=False, isolated=True)


def majority_lost(seed: int) -> None:
    """Wipe both followers. Check-quorum is disabled so that the leader doesn't step down."""
    faults, leader = _faults(seed, 3, Settings(check_quorum=False))
    faults.replace_disks([name for name in ("n1", "n2", "n3") if name != leader])


def transfer_fails_twice(seed: int) -> None:
    """Make two consecutive leaders fail to transfer leadership during a joint configuration."""
    faults, leader = _faults(seed, 5, Settings(check_quorum=False))
    faults.hand_over_twice(leader)


def _faults(seed: int, nodes: int, settings: Settings) -> tuple[ChangeFaults, str]:
    world = World(nodes, seed=seed, settings=settings)
    leader = elected(world)
    world.run(1)
    losses = Losses(world, settings.election_timeout_max_s)
    return ChangeFaults(world, settings, losses, Random(f"{seed}/change faults")), leader

"""Traps that inject the swarm's faults during membership changes (swarm/change_faults.py)."""

from __future__ import annotations

from random import Random

from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.bughunt.swarm.losses import Losses
from raftsim.raft.settings import Settings
from raftsim.sim.world import World


def one_voter_left(seed: int) -> None:
    """The leader has a lease from the last voter, which restarts."""
    faults, leader = _faults(seed, 2, Settings(lease_reads=True, fast_failover=False))
    faults.leave_one_voter(leader)


def disk_lost(seed: int) -> None:
    """A follower loses its disk while the leader takes the vote of the other one away."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_after_loss(leader, isolated=False)


def disk_lost_while_isolated(seed: int) -> None:
    """The same, but the leader is isolated, so it sees neither the lost disk nor the healthy follower."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_after_loss(leader, isolated=True)


def majority_lost(seed: int) -> None:
    """Both followers lose their disks. The leader does not need them to stay in office."""
    faults, _ = _faults(seed, 3, Settings(check_quorum=False))
    faults.lose_majority()


def handed_over_twice(seed: int) -> None:
    """Two leaders in a row fail to hand over while the configuration is joint."""
    faults, leader = _faults(seed, 5, Settings(check_quorum=False))
    faults.hand_over_twice(leader)


def _faults(seed: int, nodes: int, settings: Settings) -> tuple[ChangeFaults, str]:
    world = World(nodes, seed=seed, settings=settings)
    leader = elected(world)
    world.run(1)
    losses = Losses(world, Random(seed), settings.election_timeout_max_s)
    return ChangeFaults(world, settings, losses, seed), leader

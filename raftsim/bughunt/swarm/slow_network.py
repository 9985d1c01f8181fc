"""Checks that a healthy cluster replaces its leader when messages take a large part of an election timeout."""

from __future__ import annotations

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.cluster_queries import leading, members
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, converge, demand
from raftsim.bughunt.swarm.losses import has_quorum
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World

DELAYS: Final = (0.05, 0.15, 0.25)  # one way, as fractions of the shortest election timeout
JITTERS: Final = (0.05, 0.5)  # as fractions of the delay

# How many of the longest election timeouts a failover may take. Randomized timeouts split the vote repeatedly by
# chance, so their limit is far above the usual time. Fast failover doesn't depend on chance to break a tie.
FAST_FAILOVER_TIMEOUTS: Final = 12
PLAIN_TIMEOUTS: Final = 60


def fail_over_on_slow_network(world: World, settings: Settings, rng: Random, broken: Collection[str] = ()) -> None:
    """Slow the network down, kill the leader, and demand a new one that commits. Raises InvariantViolated.

    The cluster must have converged, apart from the `broken` servers. If it has no quorum without the leader, the leader
    restarts immediately.
    """
    old_leader = world.name_of(leading(world).id)
    config = leading(world).config
    others = [world.ids[name] for name in members(world) if name != old_leader and name not in broken]
    delay_s = rng.choice(DELAYS) * _shortest_timeout_s(settings)
    jitter = rng.choice(JITTERS)
    world.network.model = NetworkModel(Uniform(delay_s * (1 - jitter), delay_s * (1 + jitter)), fifo=True)
    world.run(settings.election_timeout_max_s)

    world.crash(old_leader)
    stays_down = has_quorum(config, others)
    if not stays_down:
        world.restart(old_leader)
    is_fast = stays_down and settings.fast_failover and settings.pre_vote
    limit_s = (FAST_FAILOVER_TIMEOUTS if is_fast else PLAIN_TIMEOUTS) * settings.election_timeout_max_s
    recovered = world.run_until(lambda: _has_ready_leader(world, broken), limit_s)
    problem = f"no leader {limit_s:g} s after {old_leader} crashed, with a one-way delay of {delay_s * 1000:.0f} ms"
    demand(world, recovered, CONVERGENCE, problem)

    world.network.model = NetworkModel()
    if stays_down:
        world.restart(old_leader)
    converge(world, broken)


def _shortest_timeout_s(settings: Settings) -> float:
    """Return the shortest election timeout in true time. Runs with leases have clocks that run fast."""
    return settings.lease_s if settings.lease_reads else settings.election_timeout_min_s


def _has_ready_leader(world: World, broken: Collection[str]) -> bool:
    leader = world.leader()
    return leader is not None and leader not in broken and leading(world).ready

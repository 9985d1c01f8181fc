"""Checks that a healthy cluster replaces its leader when latency is a large fraction of the election timeout."""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.final_repair import CONVERGENCE, converge, require
from raftsim.faults.kinds.processes import Crash, Outage
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import has_quorum, leading, members

DELAYS: Final = (0.05, 0.15, 0.25)  # one-way delays, as fractions of the minimum election timeout
JITTERS: Final = (0.05, 0.5)  # as fractions of the delay

# Failover time limits, in multiples of the maximum election timeout. Randomized timeouts can split the vote several
# times in a row, so their limit is far above the typical time. Fast failover doesn't rely on chance to break a tie.
FAST_FAILOVER_TIMEOUTS: Final = 12
PLAIN_TIMEOUTS: Final = 60


def fail_over_on_slow_network(world: World, settings: Settings, rng: Random, broken: Collection[str] = ()) -> None:
    """Slow down the network, kill the leader, and require a new leader that can commit. Raises InvariantViolated.

    The cluster must already have converged, apart from the `broken` servers. If there's no quorum without the old
    leader, it's restarted immediately.
    """
    old_leader = world.name_of(leading(world).id)
    config = leading(world).config
    others = [world.ids[name] for name in members(world) if name != old_leader and name not in broken]
    delay_s = rng.choice(DELAYS) * _shortest_timeout_s(settings)
    jitter = rng.choice(JITTERS)
    world.network.model = NetworkModel(Uniform(delay_s * (1 - jitter), delay_s * (1 + jitter)), fifo=True)
    world.run(settings.election_timeout_max_s)

    world.faults.inject(Crash(old_leader))
    stays_down = has_quorum(config, others)
    if not stays_down:
        world.faults.repair(Outage, old_leader)
    is_fast = stays_down and settings.fast_failover and settings.pre_vote
    limit_s = (FAST_FAILOVER_TIMEOUTS if is_fast else PLAIN_TIMEOUTS) * settings.election_timeout_max_s
    recovered = world.run_until(lambda: _has_ready_leader(world, broken), limit_s)
    problem = f"no leader {limit_s:g} s after {old_leader} crashed, with a one-way delay of {delay_s * 1000:.0f} ms"
    require(world, recovered, CONVERGENCE, problem)

    world.network.model = NetworkModel()
    if stays_down:
        world.faults.repair(Outage, old_leader)
    converge(world, broken)


def _shortest_timeout_s(settings: Settings) -> float:
    """Return the minimum election timeout, adjusted for clock drift. In runs with leases, clocks can run fast."""
    return settings.lease_s if settings.lease_reads else settings.election_timeout_min_s


def _has_ready_leader(world: World, broken: Collection[str]) -> bool:
    leader = world.leader()
    return leader is not None and leader not in broken and leading(world).ready

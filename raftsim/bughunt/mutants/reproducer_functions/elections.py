"""Reproducers for the election mutants."""

from random import Random
from typing import Final

from raftsim.bughunt.swarm.final_repair import converge, require
from raftsim.bughunt.swarm.slow_network import fail_over_on_slow_network
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World

CLUSTERS: Final = 12
ELECTION_DEADLINE_S: Final = 60.0


def tied_timeouts(seed: int) -> None:
    """Run two-server clusters whose election timeouts often differ by less than the message delay.

    Every cluster must elect a leader, because the servers pick new timeouts after a tie.
    """
    settings = Settings(election_timeout_max_s=0.51, pre_vote=False)
    for cluster in range(CLUSTERS):
        world = World(2, seed=seed * CLUSTERS + cluster, settings=settings, network=NetworkModel(Uniform(0.004, 0.004)))
        elected = world.run_until(lambda world=world: world.leader() is not None, ELECTION_DEADLINE_S)  # type: ignore[misc]
        require(
            world, elected, LIVENESS, f"a two-server cluster didn't elect a leader within {ELECTION_DEADLINE_S:.0f} s"
        )


def slow_failovers(seed: int) -> None:
    """Repeatedly kill the leader of a five-server cluster on a slow network."""
    world, rng = World(5, seed=seed), Random(seed)
    converge(world)
    for _ in range(40):
        fail_over_on_slow_network(world, Settings(), rng)

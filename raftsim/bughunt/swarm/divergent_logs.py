"""Gives a deposed leader a long log that conflicts with the cluster's. The storm rarely isolates one long enough."""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.client_requests import write
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, STUCK_S, converge, require
from raftsim.faults.kinds.links import Cut, Isolate
from raftsim.faults.kinds.processes import Crash, Outage
from raftsim.raft.roles import LEARNER
from raftsim.server.requests import ChangeMembership, ReadMembership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import has_quorum, leading, settled

LOST_WRITES: Final = (3, 50, 50)
COMMITTED_WRITES: Final = (0, 20, 35, 35)


def diverge_logs(world: World, rng: Random, dead: Collection[str]) -> None:
    """Write on both sides of a partition around the leader, and then heal it. Raises InvariantViolated."""
    converge(world, dead)
    raft = leading(world)
    old_leader = world.name_of(raft.id)
    followers = [id for id in raft.config.voters if id != raft.id and world.name_of(id) not in dead]
    if not has_quorum(raft.config, followers):
        return
    if rng.random() < 0.5:
        demoted = world.hosts[world.name_of(rng.choice(followers))].info
        start_change(world, old_leader, ChangeMembership(((LEARNER, demoted.id, demoted.address),)))
    world.faults.inject(Isolate(old_leader))
    world.submit(old_leader, ReadMembership())
    _submit_writes(world, old_leader, rng.choice(LOST_WRITES))

    was_replaced = world.run_until(lambda: world.leader() != old_leader and settled(world), STUCK_S)
    require(world, was_replaced, CONVERGENCE, f"a connected majority didn't replace the isolated leader {old_leader}")
    new_leader = world.name_of(leading(world).id)
    _submit_writes(world, new_leader, rng.choice(COMMITTED_WRITES))
    world.run(raft.settings.election_timeout_max_s)

    if rng.random() < 0.5:  # Both logs then take part in an election.
        world.faults.inject(Crash(new_leader))
        world.faults.repair(Outage, new_leader)
    world.faults.repair(Cut)
    converge(world, dead)


def _submit_writes(world: World, server: str, count: int) -> None:
    for number in range(count):
        world.submit(server, write(world, "divergent", f"{server}-{number}"))

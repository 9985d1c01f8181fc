"""Checks that a healthy cluster changes its leader without leaving a request unknown."""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm.client_requests import write
from raftsim.bughunt.swarm.final_repair import STUCK_S, converge, require
from raftsim.raft.roles import LEARNER
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.requests import UNKNOWN, ChangeMembership, RemovePeer, Request, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading, members
from raftsim.storm.promises.check_names import SMOOTH_HANDOVER

DELAY: Final = 0.02  # the longest one-way delay, as a fraction of the minimum election timeout
ROUNDS_OF_WRITES: Final = 8  # one per delay, which covers the round trips of a removal


def replace_leader(world: World, rng: Random, dead: Collection[str]) -> None:
    """Transfer the leadership, or demote or remove the leader, while every member receives writes.

    Raises InvariantViolated.
    """
    # A slow link from an earlier step may still have a backlog, which would hold up the replies.
    world.run(max((entry[0] - world.now for _, entry in world.network.in_flight()), default=0.0))
    converge(world, dead)
    raft = leading(world)
    names = members(world)
    if len(raft.config.voters) < 2 or not set(names).isdisjoint(dead):
        return
    choices: list[Request] = [TransferLeadership()]
    if raft.settings.fails_over_fast:  # Otherwise, a leader that loses its vote has no successor.
        choices += [RemovePeer(id=raft.id), ChangeMembership(((LEARNER, raft.id, ""),))]
    change = rng.choice(choices)
    delay_s = DELAY * raft.settings.election_timeout_min_s
    world.network.model = NetworkModel(Uniform(delay_s / 4, delay_s), fifo=True)
    sent = [world.submit(rng.choice(names), change)]
    for number in range(ROUNDS_OF_WRITES):
        sent += [world.submit(name, write(world, "handover", f"{name}-{number}")) for name in names]
        world.run(delay_s)
    world.run_until(lambda: all(pending.outcome is not None for pending in sent), STUCK_S)
    for pending in sent:
        outcome = pending.outcome
        problem = f"{pending.name} left a {type(pending.request).__name__} unknown during a {type(change).__name__}"
        require(world, outcome is not None and outcome.kind != UNKNOWN, SMOOTH_HANDOVER, f"{problem} without a fault")
    world.network.model = NetworkModel()
    converge(world, dead)

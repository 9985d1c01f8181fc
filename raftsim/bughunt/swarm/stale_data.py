"""A swarm fault in which a server restarts with data from an earlier cluster that used the same addresses."""

from collections.abc import Collection
from random import Random
from typing import Final

from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.swarm.client_requests import read, write
from raftsim.bughunt.swarm.final_repair import require
from raftsim.bughunt.swarm.losses import Losses
from raftsim.faults.kinds.processes import Outage, Wipe
from raftsim.server.requests import OK, Request, TransferLeadership
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm import cluster_queries

ROUNDS: Final = 10  # rounds of requests while the stale server is up
KEY: Final = "stale"


def restart_with_stale_data(world: World, losses: Losses, rng: Random) -> None:
    """Inject the fault if the cluster can tolerate losing a disk. The cluster must be healthy."""
    candidates = losses.choose_disks(rng)
    if candidates:
        losses.record_lost_disk(candidates[0])
        _inject_and_repair(world, candidates[0], rng, losses.dead)


def _inject_and_repair(world: World, name: str, rng: Random, dead: Collection[str]) -> None:
    """Give a server stale data, check that it serves nothing, then repair it. Raises InvariantViolated."""
    earlier_writes: list[Request] = [write(world, KEY, f"earlier-{number}") for number in range(rng.randint(1, 20))]
    world.restart_with_stale_data(name, earlier_writes)
    others = [other for other in world.alive if other != name]
    sent_to_stale: list[PendingOutcome] = []
    for number in range(ROUNDS):
        world.submit(rng.choice(others), write(world, KEY, f"current-{number}"))
        sent_to_stale.append(world.submit(name, read(world, KEY)))
        sent_to_stale.append(world.submit(name, write(world, KEY, f"through-{name}-{number}")))
        if rng.random() < 0.2:
            world.submit(rng.choice(others), TransferLeadership(id=world.ids[name]))
        world.run(rng.choice([0.01, 0.1, 0.5]))
    served = any(request.outcome is not None and request.outcome.kind == OK for request in sent_to_stale)
    require(world, not served, final_repair.SERVICE, f"{name} served a request with data from an earlier cluster")

    # Follow the instructions in the rejection message, as an operator would.
    world.faults.inject(Wipe(name))
    world.faults.repair(Outage, name)
    final_repair.await_quiet(world, dead)
    final_repair.converge(world, dead)
    has_vote_again = world.run_until(
        lambda: cluster_queries.all_voters_have_their_disks(world, dead), final_repair.STUCK_S
    )
    require(
        world, has_vote_again, final_repair.CONVERGENCE, f"{name} didn't regain its vote after its data was removed"
    )
    final_repair.serve(world, dead)

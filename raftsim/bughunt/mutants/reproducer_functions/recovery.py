"""A reproducer for bugs in handling data from an earlier cluster."""

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.bughunt.swarm.final_repair import SERVICE, require
from raftsim.server.requests import OK
from raftsim.sim.world import World


def stale_data_returns(seed: int) -> None:
    """Restart a server with data from an earlier cluster that used the same addresses, then read from it."""
    world = World(3, seed=seed, checkers=False)  # the checkers would stop the run before the read
    world.request("n1", put("x", "new"))
    world.restart_with_stale_data("n3", [put("x", "old")])
    world.run(3)
    outcome = world.request("n3", get("x"))
    require(world, outcome.kind != OK, SERVICE, "n3 served a read with data from an earlier cluster")

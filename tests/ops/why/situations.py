"""The situations in `headlines.json`, with the expected headlines of `raftsim why` (`says`) and the web UI."""

import json
from pathlib import Path
from typing import Any, Final

from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.roles import LEARNER
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World
from tests.sim.scenes import change

SITUATIONS: Final[list[dict[str, Any]]] = json.loads(Path(__file__).with_name("headlines.json").read_text())


def situation(servers: int, steps: list[tuple[str, Any]], *observers: Observer) -> World:
    """A cluster whose leader is n1, after these steps: a method of `World` and its argument."""
    world = World(servers, seed=1, observers=observers)
    world.start_pings()
    assert elected(world) == "n1"
    world.run(2)
    for verb, argument in steps:
        if verb == "learner":
            world.add(argument)
            change(world, **{argument: LEARNER})
        else:
            getattr(world, verb)(argument)
    return world

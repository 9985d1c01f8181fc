"""Runs simulations on an instrumented build to collect a profile.

Usage: `python -m raftsim.compiled.training_run DIRECTORY`

`build.py` runs this in a subprocess. The instrumented code writes its execution counts when the process exits.
"""

from __future__ import annotations

import importlib
import sys
from pathlib import Path
from typing import Final

from raftsim.compiled.import_hook import import_from
from raftsim.compiled.modules import PACKAGE

SEEDS: Final = 100  # number of swarm runs
STORM_S: Final = 5.0
QUIET_S: Final = 100.0  # duration of each fault-free simulation


def main(directory: str) -> None:
    import_from(Path(directory))
    swarm = importlib.import_module(f"{PACKAGE}.bughunt.swarm.swarm_run")
    for seed in range(SEEDS):
        swarm.play(seed, STORM_S)
    sim = importlib.import_module(f"{PACKAGE}.sim.world")
    clients = importlib.import_module(f"{PACKAGE}.sim.clients")
    for judges in (False, True):
        world = sim.World(5, judges=judges)
        clients.Clients(world, clients.Load(), 1)
        world.run(QUIET_S)


if __name__ == "__main__":
    main(sys.argv[1])

"""Runs typical simulations, which show the build where the time goes.

Usage: `python -m raftsim.compiled.training_run DIRECTORY`

For a profile-guided build, `build.py` runs this in a subprocess on the instrumented build in DIRECTORY. The
instrumented code writes its execution counts when the process exits.
"""

import importlib
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from raftsim.compiled.import_hook import import_from
from raftsim.compiled.modules import PACKAGE


@dataclass(frozen=True, slots=True)
class Workload:
    """Swarm runs, fault-free simulations under load, and an exploration."""

    seeds: int  # number of swarm runs
    storm_s: float
    quiet_s: float  # duration of each fault-free simulation
    explored_states: int

    def run(self) -> None:
        for seed in range(self.seeds):
            _module("bughunt.swarm.swarm_run").run(seed, self.storm_s)
        clients = _module("sim.clients")
        digest = _module("trace.digest").Digest()  # Scenarios hash every event.
        for checkers, observers in ((False, []), (True, [digest])):
            world = _module("sim.world").World(5, checkers=checkers, observers=observers)
            clients.Clients(world, clients.Load(), 1)
            world.run(self.quiet_s)
        bounds = _module("bughunt.explore.bounds").Bounds(max_states=self.explored_states)
        _module("bughunt.explore.state_search").Explorer(bounds).run()


PROFILE_WORKLOAD: Final = Workload(seeds=50, storm_s=15.0, quiet_s=50.0, explored_states=10_000)


def _module(name: str) -> Any:
    """Import a module of the simulator. It can't be imported earlier, because a build has to be chosen first."""
    return importlib.import_module(f"{PACKAGE}.{name}")


if __name__ == "__main__":
    import_from(Path(sys.argv[1]))
    PROFILE_WORKLOAD.run()

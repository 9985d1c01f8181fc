"""The faults that the swarm takes from the catalog without knowing them, and one that only the swarm has."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import inf
from random import Random
from typing import Any, Final

from raftsim.faults.catalog import SERVER_FAULTS
from raftsim.faults.fault import AnyFault, InstantFault, ServerFault
from raftsim.faults.kinds.links import Cut
from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.sim.world import World

FOREVER: Final = "forever"  # JSON has no infinity.

DRAWN_FAULTS: Final = {name: kind for name, kind in SERVER_FAULTS.items() if kind.draws}
# Outages, pauses, and cuts are repaired on their own schedules, and instant faults don't need a repair.
DRAWN_FAMILIES: Final = tuple(
    dict.fromkeys(
        kind.family
        for kind in SERVER_FAULTS.values()
        if kind.draws and kind.family not in (Outage, Pause, Cut, InstantFault)
    )
)


def draw_server_fault(rng: Random, server: str, *, has_files: bool) -> ServerFault[Any]:
    """Return a random fault that the server recovers from once it's cleared."""
    menu = [(kind, draw) for kind in SERVER_FAULTS.values() if has_files or not kind.needs_files for draw in kind.draws]
    kind, draw = rng.choice(menu)
    return kind(server, *draw(rng))


def fault_arguments(fault: ServerFault[Any]) -> dict[str, Any]:
    """Return the arguments of the step that injects a fault."""
    values = {key: getattr(fault, key) for key in fault.parameters()}
    parameters = {key: FOREVER if value == inf else value for key, value in values.items()}
    return {"server": fault.server, "fault": fault.name, **parameters}


def build_fault(name: str, server: str, parameters: Mapping[str, Any]) -> AnyFault:
    """Return the fault that a step's arguments describe."""
    return DRAWN_FAULTS[name](server, **{key: inf if value == FOREVER else value for key, value in parameters.items()})


def repair_drawn_faults(world: World, server: str) -> None:
    for family in DRAWN_FAMILIES:
        world.faults.repair(family, server)


@dataclass(frozen=True)
class RefuseConnections(InstantFault[World]):
    """Break a server's connections and refuse its new ones, as if all its peers had crashed."""

    def inject(self, world: World, _earlier: Sequence[AnyFault], /) -> None:
        world.network.refuse_connections(world.hosts[self.server])

"""The faults that the swarm takes from the catalog without knowing them, and one that only the swarm has."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Final

from raftsim.faults.catalog import SERVER_FAULTS
from raftsim.faults.fault import AnyFault, InstantFault
from raftsim.faults.kinds.links import Cut
from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.sim.world import World

# Outages, pauses, and cuts are repaired on their own schedules, and instant faults don't need a repair.
DRAWN_FAMILIES: Final = tuple(
    dict.fromkeys(
        kind.family
        for kind in SERVER_FAULTS.values()
        if kind.draws and kind.family not in (Outage, Pause, Cut, InstantFault)
    )
)


def draw_server_fault(rng: Random, server: str, *, has_files: bool) -> AnyFault:
    """Return a random fault that the server recovers from once it's cleared."""
    menu = [(kind, draw) for kind in SERVER_FAULTS.values() if has_files or not kind.needs_files for draw in kind.draws]
    kind, draw = rng.choice(menu)
    return kind(server, *draw(rng))


def repair_drawn_faults(world: World, server: str) -> None:
    for family in DRAWN_FAMILIES:
        world.faults.repair(family, server)


@dataclass(frozen=True)
class RefuseConnections(InstantFault[World]):
    """Break a server's connections and refuse its new ones, as if all its peers had crashed."""

    def inject(self, world: World, _earlier: Sequence[AnyFault], /) -> None:
        world.network.refuse_connections(world.hosts[self.server])

"""Lets scenario steps run on the simulated servers while the program under test continues."""

import asyncio
from collections.abc import Callable
from typing import Final

from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, request_of
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World

SCENARIO: Final = scenario_from_head({"name": "test"}, "test")  # The servers have the default settings.
_POLL_S: Final = 0.005


class VirtualTarget(SimTarget):
    """Waits on the program's event loop, because only the `Schedule` may advance time while the program runs."""

    def __init__(self, world: World) -> None:
        super().__init__(SCENARIO, world.seed, digested=False, world=world)
        self.has_program = True

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        if not self.has_program:
            return self.wait(predicate, limit_s)
        deadline = self.now() + limit_s
        while not predicate():
            if self.now() >= deadline:
                return False
            await asyncio.sleep(_POLL_S)
        return True

    def submit(self, name: str, request: ClientRequest) -> Ticket:
        """Send a request whose timestamp matches the program's wall clock."""
        sent = request_of(request, EPOCH_NS + int(self.now() * 1e9))
        return self.meter.timed(sent, lambda done: self._world.submit(name, sent, done))

"""Lets scenario steps run on the simulated servers while the program under test continues."""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import TargetError, Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, request_of
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World

_POLL_S: Final = 0.005
_SHORTEST_SLEEP_S: Final = 1e-6  # Rounding mustn't keep time from advancing.
_is_blocking: Final = ContextVar("is_blocking", default=False)


class VirtualTarget(SimTarget):
    """Waits by sleeping, because only the `Schedule` may advance time while the program runs."""

    def __init__(self, scenario: Scenario, world: World) -> None:
        super().__init__(scenario, world.seed, digested=False, world=world)
        self.seed = world.seed
        self.has_program = True
        if world.checkers is None:
            self.invariants = ()

    @contextmanager
    def blocking(self) -> Iterator[None]:
        """Make the steps in this block sleep without the event loop, as a synchronous method must."""
        with _is_blocking.set(True):
            yield

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        if not self.has_program:
            return self.wait(predicate, limit_s)
        deadline = self.now() + limit_s
        while not predicate():
            if self.now() >= deadline:
                return False
            sleep_s = max(_SHORTEST_SLEEP_S, min(_POLL_S, deadline - self.now()))
            if _is_blocking.get():
                time.sleep(sleep_s)  # noqa: ASYNC251 - the caller can't suspend
            else:
                await asyncio.sleep(sleep_s)
        return True

    def submit(self, name: str, request: ClientRequest) -> Ticket:
        """Send a request whose timestamp matches the program's wall clock."""
        sent = request_of(request, EPOCH_NS + int(self.now() * 1e9), self.samples)
        return self.meter.timed(sent, lambda done: self._world.submit(name, sent, done))

    def lost(self) -> list[str] | None:
        if self._world.checkers is None:
            raise TargetError("checking a custom state machine's commands requires cluster={'check_rules': True}")
        return super().lost()

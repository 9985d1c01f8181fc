"""Lets scenario steps run on the simulated servers while the program under test continues."""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

from raftsim.check.commitment import Durability
from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, request_of
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.sim.sample_requests import request_text
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World
from raftsim.testing.virtual.watched_world import WatchedWorld
from raftsim.trace.events import APPLY, OUTCOME, REQUEST, RESTORE, START, Event
from raftsim.virtual.failure import Failure

_POLL_S: Final = 0.005
_SHORTEST_SLEEP_S: Final = 1e-6  # Rounding mustn't keep time from advancing.
_is_blocking: Final = ContextVar("is_blocking", default=False)


class VirtualTarget(SimTarget):
    """Waits by sleeping, because only the `Schedule` may advance time while the program runs."""

    def __init__(self, scenario: Scenario, world: World, failure: Failure) -> None:
        super().__init__(scenario, world.seed, digested=False, world=world)
        self.seed = world.seed
        self.has_program = True
        self.watched = WatchedWorld(world, failure)
        self._durability: Durability | None = None
        if world.checkers is None:
            self.invariants = ()
            self._durability = _tracked_commands(world) if scenario.has_custom_machine else None

    @contextmanager
    def blocking(self) -> Iterator[None]:
        """Make the steps in this block sleep without the event loop, as a synchronous method must."""
        with _is_blocking.set(True):
            yield

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        if self.watched.is_advancing or not self.has_program:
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

    @property
    def durability(self) -> Durability:
        """The record of the acknowledged commands, including the program's. It requires a custom state machine."""
        if self._durability is not None:
            return self._durability
        assert self._world.checkers is not None
        return self._world.checkers.durability

    def lost(self) -> list[str] | None:
        leader = self._world.leader()
        return [] if leader is None else [request_text(data) for data in self.durability.lost(leader)]


def _tracked_commands(world: World) -> Durability:
    """Track the commands without Raft's other invariants, which a test may break on purpose by erasing disks."""
    expected = ExpectedState()
    durability = Durability(expected)

    def listen(kind: str, handler: Callable[[ExpectedServer, Any], object]) -> None:
        def observe(event: Event) -> None:
            handler(expected.node(event.node), event.subject)

        world.listeners[kind].append(observe)

    for kind in (START, REQUEST, APPLY, RESTORE, OUTCOME):
        listen(kind, getattr(durability, f"on_{kind}"))
    listen(APPLY, expected.on_apply)
    return durability

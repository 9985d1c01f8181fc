"""Lets scenario steps run on the simulated servers while the program under test continues."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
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
from raftsim.testing.virtual.step_polls import StepPolls
from raftsim.testing.virtual.watched_world import WatchedWorld
from raftsim.trace.events import APPLY, OUTCOME, REQUEST, RESTORE, START, Event
from raftsim.virtual import threads
from raftsim.virtual.failure import Failure

_is_blocking: Final = ContextVar("is_blocking", default=False)


class VirtualTarget(SimTarget):
    """Waits by sleeping, because only the `Schedule` may advance time while the program runs."""

    def __init__(self, scenario: Scenario, world: World, failure: Failure) -> None:
        super().__init__(scenario, world.seed, digested=False, world=world)
        self.seed = world.seed
        self.has_program = True
        self.watched = WatchedWorld(world, failure)
        self.polls = StepPolls(self.watched)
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
            await self._sleep_until(predicate, deadline)  # Another task may change the cluster before this one wakes.
        return True

    async def _sleep_until(self, predicate: Callable[[], bool], deadline: float) -> None:
        if _is_blocking.get():
            with self.polls.polling(predicate, deadline) as has_ended:
                threads.wait(has_ended)
        else:
            woken = asyncio.get_running_loop().create_future()
            with self.polls.polling(predicate, deadline, partial(_wake, woken)):
                await woken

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


def _wake(future: asyncio.Future[None]) -> None:
    """Complete a future, whose loop may belong to another thread, and whose task may be canceled in the meantime."""

    def complete() -> None:
        if not future.done():
            future.set_result(None)

    if not future.get_loop().is_closed():
        future.get_loop().call_soon_threadsafe(complete)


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

"""Counts the points in a program's requests at which a fault can strike."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from raftsim.server.requests import Outcome, Request
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World

Done = Callable[[Outcome], None]


class RequestMoments:
    """Implements `Inputs`. `moments` counts each request when it reaches a server, and again when it has an outcome."""

    def __init__(self, world: World) -> None:
        self.moments = 0
        self._world = world
        self._loops: list[asyncio.AbstractEventLoop] = []

    @contextmanager
    def responding_later(self, loop: asyncio.AbstractEventLoop) -> Iterator[None]:
        """Leave the block's responses to the servers' event loop, so that a fault can strike first and lose one."""
        self._loops.append(loop)
        try:
            yield
        finally:
            self._loops.pop()

    def submit(self, name: str, request: Request, done: Done) -> PendingOutcome:
        self.moments += 1
        return self._world.submit(name, request, partial(self._respond, request, done))

    def hang_up(self, pending: PendingOutcome) -> None:
        self._world.hang_up(pending)

    def _respond(self, _request: Request, done: Done, outcome: Outcome, /) -> None:
        self.moments += 1
        if self._loops:
            self._loops[-1].call_soon(done, outcome)
        else:
            done(outcome)

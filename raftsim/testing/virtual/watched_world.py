"""Keeps a run's background work going in virtual time while the program, rather than a step, is waiting."""

from collections.abc import Callable

from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import RunContext
from raftsim.sim.world import World
from raftsim.virtual.failure import Failure


class WatchedWorld:
    """Advances time as a step does, so that invariants, `always`, and `background` also apply while a client waits.

    That's slower, so it only happens while `context` returns the run's context.
    """

    def __init__(self, world: World, failure: Failure) -> None:
        self.context: Callable[[], RunContext | None] = lambda: None
        self.is_advancing = False
        self._world = world
        self._failure = failure

    @property
    def now(self) -> float:
        return self._world.now

    def advance(self, end: float, predicate: Callable[[], bool]) -> bool:
        world, events = self._world, self._world.events
        if (context := self.context()) is None:
            return world.advance(end, predicate)
        self.is_advancing = True
        try:
            world.settle()
            return run_until_complete(context.spend(lambda _: world.events > events and predicate(), end - world.now))
        except Exception as error:  # noqa: BLE001 - a client's retry loop would swallow it
            self._failure.stop(error)
        finally:
            self.is_advancing = False

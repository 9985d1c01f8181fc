"""A simulated scenario target with a controllable clock. A wait in virtual time runs in short slices of real time."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple, Protocol

from raftsim.machine.base import Listener
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.coroutines import run_until_complete, suspend
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World

SLICE_S: Final = 0.02  # the maximum length of a slice, in real time


class PacedTarget(SimTarget):
    """A target whose waits take real time, at the rate that `driver` sets.

    The events are the same regardless of the rate. The target suspends its caller after each slice. A blocking caller
    then calls `on_suspend`, which uses up a little real time.
    """

    def __init__(
        self,
        scenario: Scenario,
        seed: int,
        observers: Iterable[Observer],
        listener: Callable[[str], Listener] | None,
        driver: TimeDriver,
        on_suspend: Callable[[], None],
    ) -> None:
        super().__init__(scenario, seed, observers, listener)
        self.driver = driver
        self._on_suspend = on_suspend
        self._waits = 0
        self._slice_ends = 0.0

    @property
    def world(self) -> World:
        return self._world

    @property
    def place(self) -> RunPosition:
        return RunPosition(self._waits, self._world.events, self._world.now)

    @contextmanager
    def bypass_acl(self) -> Iterator[None]:
        """Let calls to the servers skip the token check inside this block."""
        acl = self._acl
        self._acl = False
        try:
            yield
        finally:
            self._acl = acl

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        return run_until_complete(self.wait_async(predicate, limit_s))

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        self._waits += 1
        end = self.now() + limit_s
        reached = predicate()

        def should_stop() -> bool:
            nonlocal reached
            reached = predicate()
            return reached or self.driver.is_paused or time.monotonic() > self._slice_ends

        while not reached:
            before = self.now()
            until = self.driver.until(before)
            if until is not None and time.monotonic() < self._slice_ends:
                # Steps that ran while this wait was suspended may have advanced time past its deadline.
                interrupted = self._world.advance(max(before, min(end, until)), should_stop)
                self.driver.passed(self.now() - before)
                if not interrupted and self.now() >= end:
                    return False
            if not reached:
                await suspend(self._on_suspend)
                self._slice_ends = time.monotonic() + SLICE_S
        return True


class RunPosition(NamedTuple):
    """A position in a run, between two events. A replay of the run passes through the same positions."""

    waits: int  # number of waits started so far
    events: int
    time: float


class TimeDriver(Protocol):
    """Controls how virtual time passes. `Pace` and `Replay` implement it."""

    @property
    def is_paused(self) -> bool:
        """Whether time is paused."""

    def until(self, now: float) -> float | None:
        """Return the time that the simulation may advance to from `now`, or None if it must not advance."""

    def passed(self, seconds: float) -> None:
        """Record the amount of virtual time that has elapsed."""

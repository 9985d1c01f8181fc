"""A simulated cluster with a controllable clock, and the log of the inputs from outside, which can be replayed.

A wait in virtual time goes on in short parts of real time.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from math import inf
from threading import Lock
from typing import Final, NamedTuple, Protocol

from raftsim.machine.base import Listener
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import run_until_complete, suspend
from raftsim.server.requests import Outcome, Request
from raftsim.sim.server_config import Observer
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World

# The speed of virtual time.

MAX_SPEED: Final = 1000.0
MAX_STEP_S: Final = 60.0
_LATE_S: Final = 0.05  # a simulation that is further behind does not catch up: no user could follow that


class Pace:
    """`speed` is the number of virtual seconds for one of `clock`; 0: time stands still, and goes on by steps.

    Any thread may call `set` and `step`.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self.speed = 1.0
        self._clock = clock
        self._looked = clock()
        self._owed_s = 0.0  # by the speed
        self._steps_s = 0.0
        self._until_event = False
        self._lock = Lock()  # of the steps

    def set(self, speed: float) -> None:
        """Raises ValueError for an invalid speed."""
        if not 0 <= speed <= MAX_SPEED:
            raise ValueError(f"the speed must be from 0 to {MAX_SPEED:g}")
        self.speed = speed

    def step(self, seconds: float | None = None) -> None:
        """Let so many seconds pass in addition; None: until the next event. Raises ValueError."""
        if seconds is not None and not 0 < seconds <= MAX_STEP_S:
            raise ValueError(f"a step must be more than 0 and at most {MAX_STEP_S:g} s")
        with self._lock:
            self._steps_s += seconds or MAX_STEP_S
            self._until_event = seconds is None

    def happened(self) -> None:
        """An event has happened."""
        if self._until_event:
            self._until_event = False
            self._steps_s = 0.0

    @property
    def still(self) -> bool:
        """Whether no time may pass."""
        return not (self.speed or self._steps_s)

    def allows(self) -> float:
        """The time in seconds that may pass now."""
        now = self._clock()
        self._owed_s = min(self._owed_s + (now - self._looked) * self.speed, _LATE_S * self.speed)
        self._looked = now
        return self._owed_s + self._steps_s

    def until(self, now: float) -> float | None:
        """The time up to which the simulation, which is at `now`, may go on; None: not at all."""
        allowed = self.allows()
        return now + allowed if allowed else None

    def passed(self, seconds: float) -> None:
        """So much virtual time has passed."""
        self._owed_s -= seconds
        if self._owed_s < 0:
            with self._lock:
                self._steps_s = max(0.0, self._steps_s + self._owed_s)
            self._owed_s = 0.0


PART_S: Final = 0.02  # of real time, at most


class Place(NamedTuple):
    """A point of a run between two events. A replay of the same run passes the same places."""

    waits: int  # the number of waits that have begun
    events: int
    time: float


class PacedTarget(SimTarget):
    """A wait lasts as long as its virtual time takes. The events are the same whatever the `course`,
    which controls how time passes.

    It suspends its caller after each part. If that blocks, it calls `meanwhile`, which takes a little real time.
    """

    def __init__(
        self,
        scenario: Scenario,
        seed: int,
        observers: Iterable[Observer],
        listener: Callable[[str], Listener] | None,
        course: Pace | Replay,
        meanwhile: Callable[[], None],
    ) -> None:
        super().__init__(scenario, seed, observers, listener)
        self.course = course
        self._meanwhile = meanwhile
        self._waits = 0
        self._part_ends = 0.0

    @property
    def world(self) -> World:
        return self._world

    @property
    def place(self) -> Place:
        return Place(self._waits, self._world.events, self._world.now)

    @contextmanager
    def owned(self) -> Iterator[None]:
        """Within this context calls to servers need no token."""
        acl, self._acl = self._acl, False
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

        def enough() -> bool:
            nonlocal reached
            reached = predicate()
            return reached or self.course.still or time.monotonic() > self._part_ends

        while not reached:
            before = self.now()
            until = self.course.until(before)
            if until is not None and time.monotonic() < self._part_ends:
                # Steps that were taken meanwhile may have lasted longer than this wait.
                cut_short = self._world.advance(max(before, min(end, until)), enough)
                self.course.passed(self.now() - before)
                if not cut_short and self.now() >= end:
                    return False
            if not reached:
                await suspend(self._meanwhile)
                self._part_ends = time.monotonic() + PART_S
        return True


# The log of all inputs that reach a simulated cluster from outside, so that they can be replayed.

MAX_EVENTS: Final = 100_000  # in a run that can be replayed: half a minute on a slow machine
MAX_ENTRIES: Final = 50_000


class ReplayTarget(Protocol):
    """A new cluster to which the inputs of an older one are given again: a `VirtualCluster`."""

    @property
    def input_log(self) -> InputLog: ...
    def redraw(self, seed: str) -> None: ...
    def repeat_step(self, step: Step, *, follows: bool) -> None: ...


@dataclass(slots=True)
class Entry:
    """An input at `place`, after so many events of the trace; `repeat` gives it to another cluster.

    `deed`: the first step of a user's act, which has succeeded.
    """

    place: Place
    events: int
    repeat: Callable[[ReplayTarget], object]
    deed: bool = False


class Full(NamedTuple):
    """The moment when the log was full, after so many events of the trace: later inputs are not recorded."""

    time: float
    events: int


class InputLog:
    """The inputs of one cluster. `count` returns the number of events in its trace."""

    def __init__(self, target: PacedTarget, count: Callable[[], int]) -> None:
        self.entries: list[Entry] = []
        self.full: Full | None = None
        self._target = target
        self.count = count
        self._asked: dict[int, PendingOutcome] = {}  # requests without an outcome
        self._requests = 0

    @property
    def place(self) -> Place:
        """Where the run is now."""
        return self._target.place

    def note(self, repeat: Callable[[ReplayTarget], object]) -> Entry:
        """Record an input that comes now. Due turns are taken before it, in this run as in its replay."""
        self._target.world.settle()
        self.turn()
        entry = Entry(self.place, self.count(), repeat)
        if self.full is None:
            self.entries.append(entry)
        return entry

    def turn(self) -> None:
        """Check whether the run has become too long to be replayed."""
        if self.full is None and (self.place.events >= MAX_EVENTS or len(self.entries) >= MAX_ENTRIES):
            self.full = Full(self._target.now(), self.count())

    def reach(self, name: str, act: Callable[[], None]) -> None:
        """See `World.reach`."""
        self.note(lambda cluster: cluster.input_log.reach(name, _nothing))
        self._target.world.reach(name, act)

    def submit(self, name: str, request: Request, done: Callable[[Outcome], None]) -> int:
        """See `World.submit`. Returns a number for `hang_up`."""

        def on_outcome(outcome: Outcome) -> None:
            del self._asked[number]
            done(outcome)

        self.note(lambda cluster: cluster.input_log.submit(name, request, lambda _: None))
        self._requests += 1
        number = self._requests
        self._asked[number] = self._target.world.submit(name, request, on_outcome)
        return number

    def hang_up(self, number: int) -> None:
        """See `World.hang_up`."""
        self.note(lambda cluster: cluster.input_log.hang_up(number))
        self._target.world.hang_up(self._asked[number])


def _nothing() -> None:
    """A replay needs no bytes of clients: the requests that came of them are replayed."""


# Replays the past of a simulated cluster, as fast as possible, up to a given moment.


class Past(NamedTuple):
    """The inputs of a cluster up to a moment: after so many events of the trace, or before the entry `last`."""

    entries: Iterable[Entry]
    events: float = inf
    last: Entry | None = None


class Replay:
    """Controls the time of a new `cluster` and gives it the inputs of an older one, each at its place."""

    def __init__(self, cluster: ReplayTarget, past: Past) -> None:
        self.ended = False
        self._cluster = cluster
        self._entries = deque(past.entries)
        self._events = past.events
        self._last = past.last

    @property
    def still(self) -> bool:
        return self._is_there or self._is_due

    def until(self, now: float) -> float | None:  # noqa: ARG002 - of the protocol
        return None if self.still else self._entries[0].place.time if self._entries else inf

    def passed(self, seconds: float) -> None:
        """Ignored: the replay has no speed limit."""

    def take(self) -> None:
        """Between two events: apply the entries that are due."""
        while not self.ended:
            if self._is_there or (self._is_due and self._entries[0] is self._last):
                self.ended = True
            elif self._is_due:
                self._entries.popleft().repeat(self._cluster)
            else:
                return

    @property
    def _is_there(self) -> bool:
        return self._cluster.input_log.count() >= self._events

    @property
    def _is_due(self) -> bool:
        if not self._entries:
            return False
        due, place = self._entries[0].place, self._cluster.input_log.place
        assert place <= due, f"this run is at {place}, and the one before was at {due}"
        return place == due

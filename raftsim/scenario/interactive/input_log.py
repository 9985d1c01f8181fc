"""Records every external input to a simulated cluster, so that the run can be replayed."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, NamedTuple, Protocol

from raftsim.scenario.interactive.paced_target import PacedTarget, Place
from raftsim.scenario.language.yaml_output import Step
from raftsim.server.requests import Outcome, Request
from raftsim.sim.simulation import PendingOutcome

MAX_EVENTS: Final = 100_000  # in a run that can be replayed: half a minute on a slow machine
MAX_ENTRIES: Final = 50_000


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


def _nothing() -> None:
    """A replay needs no bytes of clients: the requests that came of them are replayed."""

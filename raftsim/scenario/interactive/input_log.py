"""Record every external input to a simulated cluster, so that the run can be replayed."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, NamedTuple, Protocol

from raftsim.scenario.interactive.paced_target import PacedTarget, RunPosition
from raftsim.scenario.language.yaml_output import Step
from raftsim.server.requests import Outcome, Request
from raftsim.sim.simulation import PendingOutcome

MAX_EVENTS: Final = 100_000  # maximum length of a replayable run (about 30 s of replay time on a slow machine)
MAX_ENTRIES: Final = 50_000


class InputLog:
    """The inputs to one cluster. `count` returns the number of events in the cluster's trace."""

    def __init__(self, target: PacedTarget, count: Callable[[], int]) -> None:
        self.entries: list[Entry] = []
        self.full: LogCutoff | None = None
        self._target = target
        self.count = count
        self._pending: dict[int, PendingOutcome] = {}  # requests that don't have an outcome yet
        self._requests = 0

    @property
    def place(self) -> RunPosition:
        """The run's current position."""
        return self._target.place

    def note(self, repeat: Callable[[ReplayTarget], object]) -> Entry:
        """Record an input at the current position.

        Pending server turns run before the input, both in the original run and in the replay.
        """
        self._target.world.settle()
        self.turn()
        entry = Entry(self.place, self.count(), repeat)
        if self.full is None:
            self.entries.append(entry)
        return entry

    def turn(self) -> None:
        """Check whether the run has become too long to replay."""
        if self.full is None and (self.place.events >= MAX_EVENTS or len(self.entries) >= MAX_ENTRIES):
            self.full = LogCutoff(self._target.now(), self.count())

    def call_when_ready(self, name: str, callback: Callable[[], None]) -> None:
        """See `World.call_when_ready`."""
        self.note(lambda cluster: cluster.input_log.call_when_ready(name, _nothing))
        self._target.world.call_when_ready(name, callback)

    def submit(self, name: str, request: Request, done: Callable[[Outcome], None]) -> int:
        """Submit a request like `World.submit`, and return an ID to pass to `hang_up`."""

        def on_outcome(outcome: Outcome) -> None:
            del self._pending[number]
            done(outcome)

        self.note(lambda cluster: cluster.input_log.submit(name, request, lambda _: None))
        self._requests += 1
        number = self._requests
        self._pending[number] = self._target.world.submit(name, request, on_outcome)
        return number

    def hang_up(self, number: int) -> None:
        """See `World.hang_up`."""
        self.note(lambda cluster: cluster.input_log.hang_up(number))
        self._target.world.hang_up(self._pending[number])


class ReplayTarget(Protocol):
    """A new `VirtualCluster` that replays an older cluster's inputs."""

    @property
    def input_log(self) -> InputLog: ...
    def reseed(self, seed: str) -> None: ...
    def repeat_step(self, step: Step, *, follows: bool) -> None: ...


@dataclass(slots=True)
class Entry:
    """An input that arrived at `place`, when the trace had `events` events.

    `repeat` applies the input to another cluster. `starts_action` is True if the input is the first step of a user
    action and it succeeded.
    """

    place: RunPosition
    events: int
    repeat: Callable[[ReplayTarget], object]
    starts_action: bool = False


class LogCutoff(NamedTuple):
    """The time and trace event count at which the log filled up. Later inputs aren't recorded."""

    time: float
    events: int


def _nothing() -> None:
    """Do nothing. A replay doesn't need the clients' raw bytes, because it replays the resulting requests."""

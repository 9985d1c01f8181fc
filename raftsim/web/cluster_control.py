"""The interfaces that the web UI uses to control a cluster: scenario steps, time travel, and the clock."""

from collections.abc import Callable, Collection, Iterator, Mapping
from concurrent.futures import Future
from typing import Any, Protocol

# Returns the JSON data of `ops/why/verdict.py`, or None until there's a verdict. It never blocks.
LatestVerdict = Callable[[], Mapping[str, Any] | None]


class LocalRepairs(Protocol):
    """The repairs of live servers that aren't scenario steps. Their futures may raise Refused."""

    def recover(self, confirmed: list[str]) -> Future[dict[str, Any]]:
        """Recover the quorum, given the keys of the confirmed questions. The result has `told` or a `question`."""

    def run(self, actions: list[Mapping[str, str]]) -> Future[str]:
        """Run the actions of a verdict's next step. The future resolves to a description of the result."""


class StepRunner(Protocol):
    """Runs steps and records them. All methods are thread-safe."""

    @property
    def steps(self) -> Collection[str]:
        """The names of the supported steps."""

    @property
    def script(self) -> str:
        """The steps run so far, as scenario text."""

    @property
    def holds(self) -> Mapping[str, dict[str, Any]]:
        """The arguments of each active `hold` step, keyed by the hold's name.

        A hold on a single message also includes that message's fields.
        """

    def do(self, step: dict[str, Any], *, follows: bool = False) -> Future[str]:
        """Run one step, such as `{"crash": "leader"}`.

        The future resolves to a description of the result, or raises NoEffect or Refused. If `follows` is true, the
        step is part of the same user action as the previous step, and the two are undone together.
        """


class TimeTravel(Protocol):
    """The history of a simulated cluster that can be rewound. All methods are thread-safe."""

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        """Rewind to just after the `nth` event at `time`.

        The future resolves to a description of what was undone, or raises Refused. If `otherwise` is true, the
        simulation continues with different random numbers.
        """

    def undo(self) -> Future[str]:
        """Rewind to just before the last user action, which may consist of several steps."""

    def recorded(self) -> Iterator[list[str]]:
        """Yield the lines of a trace that ends at the current time."""


class Clock(Protocol):
    """The clock of a simulated cluster. All methods are thread-safe."""

    @property
    def speed(self) -> float:
        """Simulated seconds per real second, or 0 while the clock is stopped."""

    def set(self, speed: float) -> None:
        """Set the speed. Raises ValueError if the speed is invalid."""

    def step(self, seconds: float | None = None) -> None:
        """Advance a stopped clock by `seconds`, or to the next event if `seconds` is None. Raises ValueError."""

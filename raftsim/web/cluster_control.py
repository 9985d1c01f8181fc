"""The interfaces through which the web UI controls a cluster: scenario steps, time travel, and the clock."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from concurrent.futures import Future
from typing import Any, Protocol


class StepRunner(Protocol):
    """Runs steps and records them. Several threads may call all methods at the same time."""

    @property
    def steps(self) -> Collection[str]:
        """The names of the steps that it supports."""

    @property
    def script(self) -> str:
        """The steps so far, as the text of a scenario."""

    @property
    def holds(self) -> Mapping[str, dict[str, Any]]:
        """Messages that are held back: the words of each step `hold`, by its name. A single held message also has its
        fields.
        """

    def do(self, step: dict[str, Any], *, follows: bool = False) -> Future[str]:
        """Run one step, such as `{"crash": "leader"}`. The future describes the result in a sentence, or raises
        Refused.

        `follows`: the step belongs to the same act of the user as the one before, and is undone with it.
        """


class TimeTravel(Protocol):
    """The history of a simulated cluster, which can go back in time. Several threads may call all methods at the same
    time.
    """

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        """Restore the state after the `nth` event at this time. The future describes what is undone, or raises Refused.

        `otherwise`: use other random numbers from there on.
        """

    def undo(self) -> Future[str]:
        """Go back to the moment before the last act, which may have several steps."""

    def recorded(self) -> Iterator[list[str]]:
        """The lines of a trace that ends now."""


class Clock(Protocol):
    """The clock of a simulated cluster. Several threads may call all methods at the same time."""

    @property
    def speed(self) -> float:
        """Simulated seconds per second; 0 while the clock is stopped."""

    def set(self, speed: float) -> None:
        """Raises ValueError for an invalid speed."""

    def step(self, seconds: float | None = None) -> None:
        """Advance a stopped clock by this time, or with None to the next event. Raises ValueError."""

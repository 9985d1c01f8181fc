"""Polls the conditions of waiting steps while time advances, so that a step only wakes up when it can continue.

A turn of the program's event loop costs more than the servers' events between two polls.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

from raftsim.virtual.event_loop import Simulation

_POLL_S: Final = 0.005
_SHORTEST_PAUSE_S: Final = 1e-6  # Rounding mustn't keep time from advancing.


@dataclass(slots=True, eq=False)
class _Poll:
    condition: Callable[[], bool]
    deadline_s: float
    wake: Callable[[], None]
    next_s: float = 0.0
    error: Exception | None = None

    def schedule(self, now_s: float) -> None:
        self.next_s = now_s + max(_SHORTEST_PAUSE_S, min(_POLL_S, self.deadline_s - now_s))

    def is_over(self, now_s: float) -> bool:
        try:
            return now_s >= self.deadline_s or self.condition()
        except Exception as error:  # noqa: BLE001 - raised in the step that's waiting
            self.error = error
            return True


class StepPolls:
    """Implements `Simulation` for a `Schedule`, on top of another one."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._polls: list[_Poll] = []

    @property
    def now(self) -> float:
        return self._simulation.now

    @contextmanager
    def polling(
        self, condition: Callable[[], bool], deadline_s: float, wake: Callable[[], None] = lambda: None
    ) -> Iterator[Callable[[], bool]]:
        """Poll until `condition` holds or the deadline has passed, and then call `wake`.

        Yields a function that says whether that has happened. An exception from `condition` is raised after the block.
        """
        poll = _Poll(condition, deadline_s, wake)
        poll.schedule(self.now)
        self._polls.append(poll)
        try:
            yield lambda: poll not in self._polls
        finally:
            if poll in self._polls:
                self._polls.remove(poll)
        if poll.error is not None:
            raise poll.error

    def advance(self, end: float, predicate: Callable[[], bool]) -> bool:
        simulation = self._simulation
        while self._polls and (poll := min(self._polls, key=attrgetter("next_s"))).next_s <= end:
            if simulation.advance(max(poll.next_s, simulation.now), predicate):
                return True
            if poll.is_over(simulation.now):
                self._polls.remove(poll)
                poll.wake()
            else:
                poll.schedule(simulation.now)
            if predicate():
                return True
        return simulation.advance(end, predicate)

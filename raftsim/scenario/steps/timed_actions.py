"""Schedule callbacks that a run invokes at given times, concurrently with its steps."""

from bisect import insort
from collections.abc import Callable
from math import inf
from typing import Final

ROUNDING_S: Final = 1e-9


class TimedActions:
    """A queue of callbacks, ordered by the time they're due."""

    def __init__(self) -> None:
        self._due: list[tuple[float, Callable[[], None]]] = []

    @property
    def next_at(self) -> float:
        return self._due[0][0] if self._due else inf

    def at(self, time: float, callback: Callable[[], None]) -> None:
        insort(self._due, (time, callback), key=lambda due: due[0])  # goes after any callbacks due at the same time

    def pump(self, now: float) -> None:
        """Invoke the callbacks that are due."""
        while self._due and self._due[0][0] <= now + ROUNDING_S:
            self._due.pop(0)[1]()

    def clear(self) -> None:
        """Cancel all callbacks."""
        self._due.clear()

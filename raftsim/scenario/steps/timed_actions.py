"""Schedules functions that a run calls at given times, concurrently with its steps."""

from __future__ import annotations

from bisect import insort
from collections.abc import Callable
from math import inf
from typing import Final

ROUNDING_S: Final = 1e-9


class TimedActions:
    """Functions that a run calls at certain times, beside its steps."""

    def __init__(self) -> None:
        self._due: list[tuple[float, Callable[[], None]]] = []

    @property
    def next_at(self) -> float:
        return self._due[0][0] if self._due else inf

    def at(self, time: float, act: Callable[[], None]) -> None:
        insort(self._due, (time, act), key=lambda due: due[0])  # behind those of the same time

    def pump(self, now: float) -> None:
        """Call the functions that are due."""
        while self._due and self._due[0][0] <= now + ROUNDING_S:
            self._due.pop(0)[1]()

    def clear(self) -> None:
        """Cancel all functions."""
        self._due.clear()

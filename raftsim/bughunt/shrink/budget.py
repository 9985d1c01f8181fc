"""Limits a search for a smaller failure, and reports its progress."""

from collections.abc import Callable
from dataclasses import dataclass

OnProgress = Callable[[str], None]


class BudgetExhausted(Exception):
    """The run budget is exhausted."""


@dataclass(slots=True)
class Budget:
    """The maximum number of runs, and the number used so far."""

    runs: int
    done: int = 0

    @property
    def exhausted(self) -> bool:
        return self.done >= self.runs

"""Limits the work of a template. Nested loops take exponential time, and a variable can double at each assignment."""

from typing import Final

from raftsim.base.input import LimitExceeded

MAX_STEPS: Final = 20_000_000
MAX_CHARS: Final = 128 << 20  # enough to format and then print the largest API response


class TemplateBudget:
    """The work that one rendering has done so far. The methods raise LimitExceeded."""

    def __init__(self) -> None:
        self._steps = 0
        self._chars = 0

    def spend_steps(self, count: int) -> None:
        self._steps += count
        if self._steps > MAX_STEPS:
            raise LimitExceeded(f"the loops take more than {MAX_STEPS:,} steps")

    def spend_chars(self, count: int) -> None:
        self._chars += count
        if self._chars > MAX_CHARS:
            raise LimitExceeded(f"the template processes more than {MAX_CHARS:,} characters")

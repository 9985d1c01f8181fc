"""The violation of an invariant, as data and as an exception."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

HELD: Final = ""  # the event was relevant, and the invariant holds


@dataclass(frozen=True, slots=True)
class Violation:
    """`node` broke `invariant` at `time`; `sentence` describes it with names, terms and indexes.

    `shown`: the number of events that were checked by then, this one included; 0 if the violation was found otherwise.
    """

    invariant: str
    time: float
    node: str
    sentence: str
    shown: int = 0

    @property
    def detail(self) -> str:
        """The time and the description, without the name of the invariant."""
        return f"at {self.time:.6f} s: {self.sentence}"

    def __str__(self) -> str:
        return f"{self.invariant}, {self.detail}"


def violation_message(invariant: str, detail: str) -> str:
    """Return the message of a run that violated an invariant. Failure signatures rely on its one format."""
    return f"invariant {invariant}, {detail}"


class InvariantViolated(AssertionError):
    """A run was stopped because of `violation`."""

    def __init__(self, violation: Violation) -> None:
        super().__init__(str(violation))
        self.violation = violation

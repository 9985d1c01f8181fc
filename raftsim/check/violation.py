"""The record and the exception that report an invariant violation."""

import re
from dataclasses import dataclass
from typing import Final

HELD: Final = ""  # the event exercised the invariant without violating it
_MESSAGE: Final = re.compile(r"invariant ([^,]+), (?:at ([0-9]{1,12}\.[0-9]+) s: )?(.*)", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Violation:
    """A violation of `invariant` by `node` at `time`. `sentence` gives the server names, terms, and indexes involved.

    `shown` is the number of events checked up to and including this one, or 0 if the violation wasn't found by checking
    an event.
    """

    invariant: str
    time: float
    node: str
    sentence: str
    shown: int = 0

    @property
    def detail(self) -> str:
        """The time and description, without the invariant's name."""
        return f"at {self.time:.6f} s: {self.sentence}"

    def __str__(self) -> str:
        return f"{self.invariant}, {self.detail}"


def violation_message(invariant: str, detail: str) -> str:
    """Return the failure message for a run that violated an invariant. Failure signatures rely on this format."""
    return f"invariant {invariant}, {detail}"


def violation_in(message: str, default_time: float) -> Violation | None:
    """Parse the output of `violation_message`, which a trace stores. Return None for any other message."""
    match = _MESSAGE.fullmatch(message)
    return None if match is None else Violation(match[1], float(match[2] or default_time), "", match[3])


class InvariantViolated(AssertionError):
    """Raised to stop a run because of `violation`."""

    def __init__(self, violation: Violation) -> None:
        super().__init__(str(violation))
        self.violation = violation

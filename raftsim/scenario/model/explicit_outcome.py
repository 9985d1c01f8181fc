"""Warn when a program uses a failed request's outcome as a boolean, because every outcome is true."""

import os
import sys
import warnings
from contextvars import ContextVar
from dataclasses import fields
from typing import Any, Final, Self

from raftsim.base.errors import VacuousTestWarning
from raftsim.server.requests import OK, Outcome

# A property test's notes, by subject. Some of its requests are meant to fail, so it gets a note instead of a warning.
TRUTH_VALUE_NOTES: Final[ContextVar[dict[str, str] | None]] = ContextVar("truth_value_notes", default=None)


def warn_about_truth_value(kind: str) -> None:
    """Call this directly from `__bool__`, so that the warning points to the user's line."""
    if kind == OK:
        return
    message = f"an outcome is always true, even if the request failed (this one is {kind}). Use .ok or .unwrap()"
    if (notes := TRUTH_VALUE_NOTES.get()) is None:
        warnings.warn(message, VacuousTestWarning, stacklevel=3)
    else:
        caller = sys._getframe(2)
        location = f"{os.path.basename(caller.f_code.co_filename)}:{caller.f_lineno}"
        notes.setdefault(location, f"{location}: {message}")


class ExplicitOutcome(Outcome):  # noqa: PLW1641 - outcomes are mutable
    """The outcome that a test receives. The servers' own outcomes don't warn, because None marks a pending one."""

    @classmethod
    def of(cls, outcome: Outcome) -> Self:
        return cls(*_values(outcome))

    def __bool__(self) -> bool:
        warn_about_truth_value(self.kind)
        return True

    def __eq__(self, other: object) -> bool:
        return _values(self) == _values(other) if isinstance(other, Outcome) else NotImplemented

    def __repr__(self) -> str:
        return repr(Outcome(*_values(self)))


def _values(outcome: Outcome) -> list[Any]:
    return [getattr(outcome, field.name) for field in fields(Outcome)]

"""Warn when a program uses an outcome as a boolean, which is true even if the request failed."""

from __future__ import annotations

import warnings
from dataclasses import fields
from typing import Any, Self

from raftsim.base.errors import VacuousTestWarning
from raftsim.server.requests import Outcome


def warn_about_truth_value(kind: str) -> None:
    """Call this directly from `__bool__`, so that the warning points to the user's line."""
    warnings.warn(
        f"an outcome is always true, even if the request failed (this one is {kind}). Use .ok or .unwrap()",
        VacuousTestWarning,
        stacklevel=3,
    )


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

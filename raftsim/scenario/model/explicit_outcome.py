"""The outcome that a test receives, which is only true if the request succeeded."""

from dataclasses import fields
from typing import Any, Self

from raftsim.server.requests import Outcome


class ExplicitOutcome(Outcome):  # noqa: PLW1641 - outcomes are mutable
    """The servers' own outcomes are true even if they failed, because None marks a pending one."""

    @classmethod
    def of(cls, outcome: Outcome) -> Self:
        return cls(*_values(outcome))

    def __bool__(self) -> bool:
        return self.ok

    def __eq__(self, other: object) -> bool:
        return _values(self) == _values(other) if isinstance(other, Outcome) else NotImplemented

    def __repr__(self) -> str:
        return repr(Outcome(*_values(self)))


def _values(outcome: Outcome) -> list[Any]:
    return [getattr(outcome, field.name) for field in fields(Outcome)]

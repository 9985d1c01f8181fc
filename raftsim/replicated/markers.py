"""The mark that `@command` and `@query` leave on a function."""

from dataclasses import dataclass
from typing import Final

ATTRIBUTE: Final = "__replicated__"


@dataclass(frozen=True, slots=True)
class Marker:
    is_command: bool
    raises: tuple[type[Exception], ...]
    cls: type | None = None  # the class that a generic class's method was looked up on


def marker_of(function: object) -> Marker | None:
    marker = getattr(function, ATTRIBUTE, None)
    return marker if isinstance(marker, Marker) else None

"""What the readers of history files share: the result, as operations on a `Map`, and the error for a bad file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from raftsim.check.client_history.operation import Operation


class BadHistory(ValueError):
    """The text is not a history of registers. `line` counts from 1."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


class History(NamedTuple):
    """`times`: the seconds at every time of the operations' clock."""

    operations: list[Operation]
    times: Mapping[float, float]


def read_or_write(
    process: str, key: str, *, wrote: bool, value: str | None, called: float, returned: float | None
) -> Operation:
    """A read or a write of a register. The value None means that there is nothing at the key."""
    if not wrote:
        return Operation(process, "get", key, None, None if returned is None else value, called, returned)
    return Operation(process, "delete" if value is None else "put", key, value, None, called, returned)

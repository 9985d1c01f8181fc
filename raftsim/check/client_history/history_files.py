"""Types shared by the history file readers: the parsed history, as `Map` operations, and the error for a bad file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from raftsim.check.client_history.operation import Operation


class BadHistory(ValueError):
    """The input isn't a valid register history. `line` starts at 1."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


class History(NamedTuple):
    """A parsed history. `times` maps each timestamp in the operations to seconds."""

    operations: list[Operation]
    times: Mapping[float, float]


def read_or_write(
    process: str, key: str, *, wrote: bool, value: str | None, called: float, returned: float | None
) -> Operation:
    """Build a register read or write. A value of None means that the key is absent."""
    if not wrote:
        return Operation(process, "get", key, None, None if returned is None else value, called, returned)
    return Operation(process, "delete" if value is None else "put", key, value, None, called, returned)

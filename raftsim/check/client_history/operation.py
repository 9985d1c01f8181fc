"""One operation of a client: the call, the result, and their times."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

_SILENT = frozenset({"write", "put", "delete"})


@dataclass(slots=True)
class Operation:
    """`process` called the operation at `called` and got its answer at `returned`; both by one clock that never goes
    back.

    `returned` is None for an open operation: its outcome is unknown, it may have happened or may yet happen. A refused
    operation did not happen and is no part of a history. Functions, arguments and outputs are those of a model
    (raftsim/check/client_history/models.py); values are hashable.

    `index`: the operation's place in the system's own order, as the system reports it: for a write, the index of its
    log entry; for a read, that of the newest entry it is known to have seen. 0: not reported. It is checked, never
    trusted.
    """

    process: str
    function: str
    key: str
    argument: Any
    output: Any
    called: float
    returned: float | None = None
    index: int = 0

    def __str__(self) -> str:
        asked = f"{self.key!r}" if self.argument is None else f"{self.key!r}, {self.argument!r}"
        if self.returned is None:
            return f"{self.process}: {self.function}({asked}), asked at {self.called:.6f} s, unknown"
        got = "" if self.output is None and self.function in _SILENT else f" = {shown(self.output)}"
        return f"{self.process}: {self.function}({asked}){got}, {self.called:.6f} to {self.returned:.6f} s"


def shown(value: Any) -> str:
    """A value of a key, or an output, as text."""
    if value is None:
        return "nothing"
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key!r}: {shown(value[key])}" for key in sorted(value)) + "}"
    return repr(value)


def checked(history: Iterable[Operation]) -> list[Operation]:
    """The operations as a list. Raises ValueError for one that returned before it was called."""
    operations = list(history)
    for operation in operations:
        if operation.returned is not None and operation.returned < operation.called:
            raise ValueError(f"it returned before it was called: {operation}")
    return operations

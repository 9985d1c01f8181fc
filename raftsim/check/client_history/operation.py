"""A client operation, with its arguments, result, and call and return times."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

_SILENT = frozenset({"write", "put", "delete"})


@dataclass(slots=True)
class Operation:
    """An operation that `process` called at time `called` and that returned at time `returned`.

    Both times must come from the same monotonic clock. `returned` is None for an indeterminate (open) operation, which
    may have taken effect or may still do so. A refused operation had no effect and doesn't belong in a history. The
    model, `Map` or `Register`, defines the functions, arguments, and outputs. Values must be hashable.

    `index` is the operation's position in the system's own order, as reported by the system, or 0 if it wasn't
    reported. For a write, it's the index of the log entry. For a read, it's the index of the newest entry that the read
    is known to have seen. The checker always verifies the index.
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
        arguments = f"{self.key!r}" if self.argument is None else f"{self.key!r}, {self.argument!r}"
        if self.returned is None:
            return f"{self.process}: {self.function}({arguments}), called at {self.called:.6f} s, outcome unknown"
        result = "" if self.output is None and self.function in _SILENT else f" = {shown(self.output)}"
        return f"{self.process}: {self.function}({arguments}){result}, {self.called:.6f} to {self.returned:.6f} s"


def shown(value: Any) -> str:
    """Format a key's value or an operation's output."""
    if value is None:
        return "nothing"
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{key!r}: {shown(value[key])}" for key in sorted(value)) + "}"
    return repr(value)


def checked(history: Iterable[Operation]) -> list[Operation]:
    """Return the operations as a list. Raises ValueError if any of them returned before it was called."""
    operations = list(history)
    for operation in operations:
        if operation.returned is not None and operation.returned < operation.called:
            raise ValueError(f"operation returned before it was called: {operation}")
    return operations

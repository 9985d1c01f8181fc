"""The client's exceptions. A failed request raises either `Refused` or `Unknown`."""

from typing import Any


class ClientError(Exception):
    """The base class for all client exceptions."""


class Refused(ClientError):
    """The request had no effect and never will, so it's safe to retry.

    `reason` is a short phrase such as "no leader", "busy", or "invalid", and `detail` may have the specifics.
    """

    def __init__(self, reason: str, detail: Any = None) -> None:
        super().__init__(reason if detail in (None, "") else f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail


class Unknown(ClientError):
    """The request may have taken effect, or may still take effect later.

    After `Unknown`, read the current state before you repeat the request. `reason` is a short phrase such as
    "leadership lost" or "timed out".
    """

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}: the request may have taken effect")
        self.reason = reason


class ResultLost(ClientError, TypeError):
    """The command was applied, so don't repeat it. The message says why its result can't be delivered."""

    def __init__(self, problem: str) -> None:
        super().__init__(f"the command was applied, but {problem}")


class BadQueryResult(Refused, TypeError):
    """A query's result can't be delivered. It's a TypeError because embedded servers have always raised one."""


class Conflict(ClientError):
    """The variable is locked, or its modify index didn't match in a check-and-set.

    `index` is the variable's actual modify index, or 0 if the variable is locked or doesn't exist.
    """

    def __init__(self, path: str, index: int, *, locked: bool = False) -> None:
        if index:
            state = f"is at index {index}"
        elif locked:
            state = "is locked"
        else:
            state = "doesn't exist"
        super().__init__(f"{path} {state}")
        self.path = path
        self.index = index

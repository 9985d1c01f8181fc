"""The client's exceptions. `Refused` and `Unknown` are the two ways in which a request can fail."""

from __future__ import annotations

from typing import Any


class ClientError(Exception):
    """The base class of the client's exceptions."""


class Refused(ClientError):
    """The request had no effect, and will have none. `reason` and `detail` are those of raftsim.server.requests."""

    def __init__(self, reason: str, detail: Any = None) -> None:
        super().__init__(reason if detail in (None, "") else f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail


class Unknown(ClientError):
    """The request may have had an effect, or may still have one. `reason` is one of raftsim.server.requests, or says
    that the session was lost."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}: it may have happened")
        self.reason = reason


class Conflict(ClientError):
    """A check-and-set found another modify index, or the variable is locked. `index` is the modify index that was
    found, 0 if there is no variable or if it is locked."""

    def __init__(self, path: str, index: int, *, locked: bool = False) -> None:
        if index:
            state = f"at index {index}"
        elif locked:
            state = "locked"
        else:
            state = "not there"
        super().__init__(f"{path} is {state}")
        self.path = path
        self.index = index

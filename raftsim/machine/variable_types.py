"""Types for the plain data that the `Variables` state machine returns to the HTTP API and to clients."""

from typing import NotRequired, TypedDict


class LockData(TypedDict):
    """A variable's lock. The durations are in nanoseconds."""

    ID: str
    LockDelay: int
    TTL: int


class VariableData(TypedDict):
    """A variable, with Nomad's keys. The times are in Unix nanoseconds."""

    Namespace: str
    Path: str
    CreateIndex: int
    CreateTime: int
    ModifyIndex: int
    ModifyTime: int
    Items: NotRequired[dict[str, str]]  # omitted from lists, and if there are no items
    Lock: NotRequired[LockData]


class ReadResult(TypedDict):
    """The result of a "get" query."""

    variable: VariableData | None
    index: int


class WriteResult(ReadResult):
    """The result of a command. `Variables` describes the values."""

    result: str

"""Find the longest period in which no write succeeded."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import inf
from typing import Final

from raftsim.trace.client_history import OK, UNKNOWN

READS: Final = frozenset({"read", "get", "list"})


@dataclass(slots=True)
class TimedRequest:
    """The timing and outcome of one request. `returned_s` is None if it never finished."""

    function: str
    called_s: float
    returned_s: float | None = None
    ended: str = UNKNOWN


@dataclass(frozen=True, slots=True)
class WriteStall:
    """The longest period in which a client was waiting to write and no write succeeded."""

    since_s: float
    lasted_s: float
    served_again: bool


def longest_write_stall(clients: Mapping[str, Sequence[TimedRequest]], end_s: float) -> WriteStall | None:
    """Return the longest period in which a client was waiting to write and no write succeeded."""

    def ended_s(request: TimedRequest) -> float:
        return end_s if request.returned_s is None else request.returned_s

    writes = [request for history in clients.values() for request in history if request.function not in READS]
    writes.sort(key=lambda request: request.called_s)
    waits = []
    position = 0
    since_s = -inf
    for success_s in (*sorted(ended_s(request) for request in writes if request.ended == OK), None):
        while position < len(writes) and ended_s(writes[position]) <= since_s:
            position += 1
        if position == len(writes):
            break
        start_s = max(since_s, writes[position].called_s)  # the previous success, or the first request after it
        until_s = max(map(ended_s, writes[position:])) if success_s is None else success_s
        waits.append(WriteStall(start_s, until_s - start_s, success_s is not None))
        since_s = until_s
    return max(waits, key=lambda wait: wait.lasted_s, default=None)

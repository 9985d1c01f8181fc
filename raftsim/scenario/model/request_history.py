"""Record the reads and writes that steps send, so that `verify` can check them all as one history."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from math import inf, nextafter
from typing import Final

from raftsim.check import Operation
from raftsim.scenario.model.direct_writes import DirectWrite, value_of, write_in_request, write_outcome
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, ReadVariable, WriteVariable
from raftsim.server.requests import OK, UNKNOWN, Command

# How many pending requests are polled. An older one counts as finishing at the end, which only allows more orders.
_MAX_POLLED: Final = 256


@dataclass(slots=True, eq=False)
class _Request:
    request: ClientRequest
    called: float
    ticket: Ticket
    returned: float | None = None


class RequestHistory:
    """The requests that steps have sent. `now` returns the scenario time."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._last_time = -inf
        self._requests: list[_Request] = []
        self._pending: deque[_Request] = deque(maxlen=_MAX_POLLED)
        self._http_writes: list[Operation] = []

    def timestamp(self) -> float:
        """Return a time that's later than every outcome so far, even if the virtual clock hasn't advanced."""
        finished = [request for request in self._pending if request.ticket.outcome is not None]
        returned = max(self._now(), self._last_time)  # Read the clock last, because live outcomes arrive at any time.
        for request in finished:
            request.returned = returned
            self._pending.remove(request)
        self._last_time = nextafter(returned, inf)
        return self._last_time

    def add(self, request: ClientRequest, called: float, ticket: Ticket) -> None:
        """Record a request that was sent after the timestamp `called`."""
        self._requests.append(_Request(request, called, ticket))
        self._pending.append(self._requests[-1])

    def add_http_write(self, write: DirectWrite, called: float, outcome: str) -> None:
        """Record a write through the operator API that has just finished."""
        name = f"operator write {len(self._http_writes) + 1}"
        self._http_writes += _write_operation(name, write, outcome, called, self.timestamp())

    def has_acknowledged_write(self) -> bool:
        """Return whether any write or command has succeeded."""
        outcomes = (sent.ticket.outcome for sent in self._requests if isinstance(sent.request, WriteVariable | Command))
        has_http_write = any(write.returned is not None for write in self._http_writes)
        return has_http_write or any(outcome is not None and outcome.kind == OK for outcome in outcomes)

    def operations(self) -> list[Operation]:
        """Return the successful reads, and the writes that took effect or may have."""
        outcomes = [sent.ticket.outcome for sent in self._requests]
        end = self.timestamp()
        operations = self._http_writes.copy()
        for number, (sent, outcome) in enumerate(zip(self._requests, outcomes, strict=True), 1):
            name = f"request {number}"
            returned = end if sent.returned is None else sent.returned
            if write := write_in_request(sent.request):
                kind = UNKNOWN if outcome is None else write_outcome(write, outcome)
                operations += _write_operation(name, write, kind, sent.called, returned)
            elif isinstance(sent.request, ReadVariable) and outcome is not None and outcome.kind == OK:
                variable = outcome.value["variable"]
                value = None if variable is None else value_of(variable.get("Items", {}))
                operations.append(Operation(name, "get", sent.request.path, None, value, sent.called, returned))
        return operations


def _write_operation(
    name: str, write: DirectWrite, outcome: str, called: float, returned: float
) -> Iterator[Operation]:
    if outcome in (OK, UNKNOWN):
        function = "delete" if write.value is None else "put"
        yield Operation(name, function, write.path, write.value, None, called, returned if outcome == OK else None)

"""Record the reads and writes that steps send, so that they can be checked as one history."""

import json
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http import HTTPStatus
from math import inf, nextafter
from typing import Any, Final

from raftsim.check import Operation
from raftsim.http.nomad_errors import VARIABLE_NOT_FOUND
from raftsim.scenario.model.direct_reads import read_in_request
from raftsim.scenario.model.direct_writes import DirectWrite, value_of, write_in_request, write_outcome
from raftsim.scenario.model.operator_calls import Reply
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, WriteVariable
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command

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
        self._http_reads: list[Operation] = []
        self._has_opaque_call = False
        self.commands_since = inf  # when an `exec` step first started a command, which may change any variable
        self.restored_paths: set[str] = set()  # the variables that a property test's client restored from a snapshot
        self.program_paths: dict[str, float] = {}  # when such a client first wrote each variable. Its writes are added.
        self.command_deletions: set[tuple[str, int]] = set()  # the path and index of each write that a command deleted
        self.skipped_paths: set[str] = set()  # the variables that the output has reported as unchecked
        self.guaranteed_until = inf  # After this time, a correct cluster may lose writes or return old values.

    @property
    def has_commands(self) -> bool:
        return self.commands_since < inf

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

    def add_http_write(self, write: DirectWrite, called: float, outcome: str, body: bytes = b"") -> None:
        """Record a write through the operator API that has just finished. `body` is the response's body."""
        name = f"operator write {len(self._http_writes) + 1}"
        self._http_writes += _write_operation(name, write, outcome, called, self.timestamp(), _json_object(body))

    def add_http_read(self, path: str, called: float, reply: Reply) -> None:
        """Record a linearizable read through the operator API that has just finished, unless it failed."""
        variable = _json_object(reply.content) if reply.status == HTTPStatus.OK else None
        is_absent = reply.status == HTTPStatus.NOT_FOUND and reply.body == VARIABLE_NOT_FOUND
        if variable or is_absent:
            name = f"operator read {len(self._http_reads) + 1}"
            self._http_reads.append(_read_operation(name, path, called, self.timestamp(), variable))

    def add_opaque_call(self) -> None:
        """Record a request that may have changed any variable."""
        self._has_opaque_call = True

    def add_command(self) -> None:
        """Record that an `exec` step is starting a command."""
        if not self.has_commands:
            self.commands_since = self.timestamp()
        self.add_opaque_call()

    def end_guarantees(self, since: float | None = None) -> None:
        """Record that data may be lost on purpose from now on, or since an earlier timestamp."""
        self.guaranteed_until = min(self.guaranteed_until, self.timestamp() if since is None else since)

    def may_lack_writes(self) -> bool:
        """Return whether a request may have made a write that `operations` omits, such as one inside a session."""
        outcomes = (
            sent.ticket.outcome
            for sent in self._requests
            if isinstance(sent.request, Command) and write_in_request(sent.request) is None
        )
        return self._has_opaque_call or any(outcome is None or outcome.kind != REFUSED for outcome in outcomes)

    def has_acknowledged_write(self) -> bool:
        """Return whether any write or command has succeeded."""
        outcomes = (sent.ticket.outcome for sent in self._requests if isinstance(sent.request, WriteVariable | Command))
        has_http_write = any(write.returned is not None for write in self._http_writes)
        return has_http_write or any(outcome is not None and outcome.kind == OK for outcome in outcomes)

    def missing_indexes(self) -> dict[float, int]:
        """Return, by the time of each read that found no variable, the index of the last change to any variable."""
        reads = ((sent.called, sent.ticket.outcome) for sent in self._requests if read_in_request(sent.request))
        results = ((called, outcome.value) for called, outcome in reads if outcome is not None and outcome.kind == OK)
        return {called: result["index"] for called, result in results if result["variable"] is None}

    def operations(self) -> list[Operation]:
        """Return the successful reads, and the writes that took effect or may have.

        An operation's `index` is the modify index of the variable in its response, if there was one.
        """
        outcomes = [sent.ticket.outcome for sent in self._requests]
        end = self.timestamp()
        operations = self._http_writes + self._http_reads
        for number, (sent, outcome) in enumerate(zip(self._requests, outcomes, strict=True), 1):
            name = f"request {number}"
            returned = end if sent.returned is None else sent.returned
            result = outcome.value if outcome is not None and outcome.kind == OK else None
            variable = result.get("variable") if isinstance(result, dict) else None
            if write := write_in_request(sent.request):
                kind = UNKNOWN if outcome is None else write_outcome(write, outcome)
                operations += _write_operation(name, write, kind, sent.called, returned, variable)
            elif result is not None and (path := read_in_request(sent.request)):
                operations.append(_read_operation(name, path, sent.called, returned, variable))
        return operations


def _write_operation(
    name: str, write: DirectWrite, outcome: str, called: float, returned: float, variable: dict[str, Any] | None
) -> Iterator[Operation]:
    function = "delete" if write.value is None else "put"
    if outcome == OK:
        yield Operation(name, function, write.path, write.value, None, called, returned, _modify_index(variable))
    elif outcome == UNKNOWN:
        yield Operation(name, function, write.path, write.value, None, called)


def _read_operation(name: str, path: str, called: float, returned: float, variable: dict[str, Any] | None) -> Operation:
    value = None if variable is None else value_of(variable.get("Items") or {})
    return Operation(name, "get", path, None, value, called, returned, _modify_index(variable))


def _modify_index(variable: dict[str, Any] | None) -> int:
    return 0 if variable is None else int(variable.get("ModifyIndex", 0))


def _json_object(body: bytes) -> dict[str, Any] | None:
    try:
        document = json.loads(body)
    except ValueError:
        return None
    return document if isinstance(document, dict) else None

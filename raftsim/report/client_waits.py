"""Compute client wait times and request latencies."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import ceil, inf
from typing import Final

from raftsim.check import Operation
from raftsim.report.report_model import Client, Latency, WriteStall
from raftsim.trace.client_history import OK, REFUSED, UNKNOWN

MAX_CLIENTS: Final = 12  # number of clients to list, starting with the longest wait
READS: Final = frozenset({"read", "get", "list"})
RETRY_WINDOW_S: Final = 0.5  # maximum delay between a failure and a retry for both to count as one continuous wait


@dataclass(slots=True)
class TimedRequest:
    """The timing and outcome of one request. `returned_s` is None if it never finished."""

    function: str
    called_s: float
    returned_s: float | None = None
    ended: str = UNKNOWN


def calls_by_client(histories: Mapping[str, Iterable[Operation]]) -> dict[str, list[TimedRequest]]:
    """Group the calls by client."""
    calls: dict[str, list[TimedRequest]] = {}
    for history in histories.values():
        for operation in history:
            outcome = UNKNOWN if operation.returned is None else OK
            call = TimedRequest(operation.function, operation.called, operation.returned, outcome)
            calls.setdefault(operation.process, []).append(call)
    return calls


def longest_waits(clients: Mapping[str, Sequence[TimedRequest]], end_s: float) -> tuple[Client, ...]:
    """Return the clients with the longest waits. Each client's requests must be in order."""
    waits = [_client(name, history, end_s) for name, history in clients.items()]
    return tuple(sorted(waits, key=lambda client: -client.longest_s)[:MAX_CLIENTS])


def latencies(clients: Mapping[str, Sequence[TimedRequest]]) -> tuple[Latency, ...]:
    """Return the latencies of successful requests, grouped by function."""
    durations: defaultdict[str, list[float]] = defaultdict(list)
    for history in clients.values():
        for request in history:
            if request.ended == OK and request.returned_s is not None:
                durations[request.function].append(request.returned_s - request.called_s)
    return tuple(
        Latency(function, len(times), _quantile(times, 0.5), _quantile(times, 0.99), max(times))
        for function, times in sorted(durations.items())
    )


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


def _client(name: str, history: Sequence[TimedRequest], end_s: float) -> Client:
    """Summarize a client's outcomes and its longest wait for a successful response."""
    waits: list[tuple[float, float, bool]] = []
    since: float | None = None
    last = 0.0  # when the previous request ended
    for request in history:
        if since is not None and request.called_s - last > RETRY_WINDOW_S:
            waits.append((last - since, since, False))
            since = None
        if since is None:
            since = request.called_s
        last = end_s if request.returned_s is None else request.returned_s
        if request.ended == OK:
            waits.append((last - since, since, True))
            since = None
    if since is not None:
        waits.append((last - since, since, False))
    longest, start_s, served = max(waits, key=lambda wait: wait[0])
    counts = {kind: sum(request.ended == kind for request in history) for kind in (OK, REFUSED, UNKNOWN)}
    return Client(
        name=name,
        ok=counts[OK],
        refused=counts[REFUSED],
        unknown=counts[UNKNOWN],
        longest_s=longest,
        since_s=start_s,
        served_again=served,
    )


def _quantile(times: Sequence[float], quantile: float) -> float:
    """Return the given quantile of `times`, using the nearest-rank method."""
    return sorted(times)[ceil(quantile * len(times)) - 1]

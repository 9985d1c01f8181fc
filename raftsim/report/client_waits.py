"""Compute client wait times and request latencies."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from math import ceil
from typing import Final

from raftsim.report.report_model import Client, Latency
from raftsim.trace.client_history import OK, REFUSED, UNKNOWN
from raftsim.trace.timeline.write_stalls import TimedRequest

MAX_CLIENTS: Final = 12  # number of clients to list, starting with the longest wait
RETRY_WINDOW_S: Final = 0.5  # maximum delay between a failure and a retry for both to count as one continuous wait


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

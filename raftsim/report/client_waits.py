"""Compute client wait times and request latencies."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import ceil, inf
from typing import Final

from raftsim.report.report_model import Client, Latency, Standstill

OK: Final = "ok"
REFUSED: Final = "refused"
UNKNOWN: Final = "unknown"
MAX_CLIENTS: Final = 12  # a report lists only the clients with the longest waits
READS: Final = frozenset({"read", "get", "list"})
AT_ONCE_S: Final = 0.5  # a client that retries this soon after a failure is treated as still waiting


@dataclass(slots=True)
class Asked:
    """The timing and outcome of one request. `returned_s` is None if it never finished."""

    function: str
    called_s: float
    returned_s: float | None = None
    ended: str = UNKNOWN


def longest_waits(clients: Mapping[str, Sequence[Asked]], end_s: float) -> tuple[Client, ...]:
    """Return the clients with the longest waits. Each client's requests must be in order."""
    waits = [_client(name, history, end_s) for name, history in clients.items()]
    return tuple(sorted(waits, key=lambda client: -client.longest_s)[:MAX_CLIENTS])


def latencies(clients: Mapping[str, Sequence[Asked]]) -> tuple[Latency, ...]:
    """Return the latencies of successful requests, grouped by function."""
    took: defaultdict[str, list[float]] = defaultdict(list)
    for history in clients.values():
        for asked in history:
            if asked.ended == OK and asked.returned_s is not None:
                took[asked.function].append(asked.returned_s - asked.called_s)
    return tuple(
        Latency(function, len(times), _rank(times, 0.5), _rank(times, 0.99), max(times))
        for function, times in sorted(took.items())
    )


def standstill(clients: Mapping[str, Sequence[Asked]], end_s: float) -> Standstill | None:
    """Return the longest period in which a client was waiting to write and no write succeeded."""

    def ended_s(asked: Asked) -> float:
        return end_s if asked.returned_s is None else asked.returned_s

    writes = [asked for history in clients.values() for asked in history if asked.function not in READS]
    writes.sort(key=lambda asked: asked.called_s)
    waits = []
    place = 0
    since_s = -inf
    for success_s in (*sorted(ended_s(asked) for asked in writes if asked.ended == OK), None):
        while place < len(writes) and ended_s(writes[place]) <= since_s:
            place += 1
        if place == len(writes):
            break
        began_s = max(since_s, writes[place].called_s)  # the previous success, or the first request after it
        until_s = max(map(ended_s, writes[place:])) if success_s is None else success_s
        waits.append(Standstill(began_s, until_s - began_s, success_s is not None))
        since_s = until_s
    return max(waits, key=lambda wait: wait.lasted_s, default=None)


def _client(name: str, history: Sequence[Asked], end_s: float) -> Client:
    """Summarize a client's outcomes and its longest wait for a successful response."""
    waits: list[tuple[float, float, bool]] = []
    since: float | None = None
    last = 0.0  # when the previous request ended
    for asked in history:
        if since is not None and asked.called_s - last > AT_ONCE_S:
            waits.append((last - since, since, False))
            since = None
        if since is None:
            since = asked.called_s
        last = end_s if asked.returned_s is None else asked.returned_s
        if asked.ended == OK:
            waits.append((last - since, since, True))
            since = None
    if since is not None:
        waits.append((last - since, since, False))
    longest, began, served = max(waits, key=lambda wait: wait[0])
    counts = {kind: sum(asked.ended == kind for asked in history) for kind in (OK, REFUSED, UNKNOWN)}
    return Client(
        name=name,
        ok=counts[OK],
        refused=counts[REFUSED],
        unknown=counts[UNKNOWN],
        longest_s=longest,
        since_s=began,
        served_again=served,
    )


def _rank(times: Sequence[float], share: float) -> float:
    """Return the given quantile of `times`, using the nearest-rank method."""
    return sorted(times)[ceil(share * len(times)) - 1]

"""Find the longest period in which no write succeeded, and how long a write normally takes."""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Final

from raftsim.trace.client_history import OK, UNKNOWN

READS: Final = frozenset({"read", "get", "list", "query"})


@dataclass(slots=True)
class TimedRequest:
    """The timing and outcome of one request. `returned_s` is None if it never finished."""

    function: str
    called_s: float
    returned_s: float | None = None
    ended: str = UNKNOWN

    @property
    def is_write(self) -> bool:
        return self.function not in READS


@dataclass(frozen=True, slots=True)
class WriteStall:
    """The longest period in which a client was waiting to write and no write succeeded."""

    since_s: float
    lasted_s: float
    served_again: bool

    # The names that `Figures` and `Outage` use. The fields are keys in `report.json`.

    @property
    def start_s(self) -> float:
        return self.since_s

    @property
    def length_s(self) -> float:
        return self.lasted_s

    @property
    def ended(self) -> bool:
        return self.served_again


def longest_stall(
    requests: Sequence[TimedRequest], start_s: float, end_s: float, outages: Sequence[tuple[float, float]]
) -> WriteStall | None:
    """Return the longest stall after `start_s`, or None if no write was waiting then.

    A client that sends nothing isn't waiting. But once a write has failed during an outage, the stall continues until
    that outage ends, because a retry would have failed too. A read that an outage holds up also keeps its client from
    writing. `outages` has their start and end times, in order. A request from before `start_s` is waiting for the first
    election, so it only counts once an outage holds it up.
    """
    writes = [request for request in requests if request.is_write]
    successes = sorted(write.returned_s for write in writes if write.ended == OK and write.returned_s is not None)
    held_up = [read for read in requests if not read.is_write and _outage_during(read, outages)]
    stalls = []
    position = 0
    waiting = [*_after_first_election(writes + held_up, start_s, outages)]
    for since_s, until_s in _waiting_periods(waiting, end_s, outages):
        if until_s <= start_s:
            continue
        previous_s = since_s
        while position < len(successes) and (success_s := successes[position]) <= until_s:
            position += 1
            if success_s >= previous_s:
                stalls.append((success_s - previous_s, previous_s, True))
                previous_s = success_s
        if previous_s < until_s:
            stalls.append((until_s - previous_s, previous_s, until_s < end_s))
    if not stalls:
        return None
    lasted_s, since_s, ended = max(stalls, key=lambda stall: stall[0])
    return WriteStall(since_s, lasted_s, ended)


def commit_latency(
    requests: Sequence[TimedRequest], start_s: float, outages: Sequence[tuple[float, float]]
) -> float | None:
    """Return the median duration of the acknowledged writes after `start_s` that no outage held up, or None."""
    latencies_s = [
        write.returned_s - write.called_s
        for write in requests
        if write.is_write and write.ended == OK and write.returned_s is not None
        if write.called_s >= start_s
        if (outage := _outage_during(write, outages)) is None or outage[1] == write.called_s
    ]
    return sorted(latencies_s)[len(latencies_s) // 2] if latencies_s else None


def _after_first_election(
    requests: Sequence[TimedRequest], start_s: float, outages: Sequence[tuple[float, float]]
) -> Iterator[TimedRequest]:
    for request in requests:
        if request.called_s >= start_s:
            yield request
        elif _outage_during(request, outages):
            yield replace(request, called_s=max(start_s, outages[0][0]))


def _waiting_periods(
    writes: Sequence[TimedRequest], end_s: float, outages: Sequence[tuple[float, float]]
) -> Iterator[tuple[float, float]]:
    """Yield the periods in which at least one client was waiting to write."""
    since_s = until_s = -inf
    for write in sorted(writes, key=lambda write: write.called_s):
        if write.called_s > until_s:
            yield since_s, until_s
            since_s = write.called_s
        ended_s = end_s if write.returned_s is None else write.returned_s
        if write.ended != OK and (outage := _outage_during(write, outages)):
            ended_s = max(ended_s, outage[1])
        until_s = max(until_s, ended_s)
    yield since_s, until_s


def _outage_during(request: TimedRequest, outages: Sequence[tuple[float, float]]) -> tuple[float, float] | None:
    """Return the last outage that overlaps a request."""
    started = bisect_right(outages, (inf if request.returned_s is None else request.returned_s, inf))
    return outages[started - 1] if started and outages[started - 1][1] >= request.called_s else None

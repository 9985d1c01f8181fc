"""Shortens a trace for a report by omitting the messages of quiet periods."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import asdict, replace
from typing import Final

from raftsim.trace.event_json import compact
from raftsim.trace.events import COMMIT, DELIVER, DROP, DUPLICATE, SEND
from raftsim.trace.file import TraceReader
from raftsim.trace.highlights import highlights

NEAR_S: Final = 0.25  # messages are kept if an important event is so near


def excerpt(path: str) -> Iterator[str]:
    """The lines of the trace `path`, without messages that were sent far from any important event. Raises BadTrace.

    An event that such a message caused gets the cause of the message as its own.
    """
    times = _times(path)
    numbers = [0]  # the new number of every event, or of its cause if the event is left out; 0: none
    left_out: set[int] = set()  # messages
    seq = 0
    with TraceReader(path) as trace:
        yield replace(trace.header, lease_s=0.0).line()  # the page derives leases from all messages
        for record in trace:
            cause = record.cause or 0
            if record.kind == SEND and not _near(times, record.time):
                left_out.add(record.seq)
            elif record.kind not in (DELIVER, DROP, DUPLICATE) or cause not in left_out:
                seq += 1
                yield compact({**asdict(record), "seq": seq, "cause": numbers[cause] or None})
                numbers.append(seq)
                continue
            numbers.append(numbers[cause])
        yield replace(trace.ending, events=seq).line()


def _times(path: str) -> list[float]:
    """The times of all highlights except commits, which happen all the time."""
    with TraceReader(path) as trace:
        return [record.time for record in highlights(trace) if record.kind != COMMIT]


def _near(times: list[float], time: float) -> bool:
    place = bisect_left(times, time - NEAR_S)
    return place < len(times) and times[place] <= time + NEAR_S

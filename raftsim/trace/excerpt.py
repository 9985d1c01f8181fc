"""Shorten a trace for a report by omitting the messages sent during quiet periods."""

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import fields, replace
from typing import Final

from raftsim.trace.event_json import compact
from raftsim.trace.events import COMMIT, DELIVER, DROP, DUPLICATE, SEND
from raftsim.trace.file import TraceReader
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record

NEAR_S: Final = 0.25  # Maximum time between a highlight and a retained message.
_KEYS: Final = tuple(field.name for field in fields(Record))


def excerpt(path: str) -> Iterator[str]:
    """Yield the lines of the trace at `path`, omitting messages that weren't sent near a highlight.

    An event caused by an omitted message inherits that message's cause. Raises BadTrace.
    """
    times = _times(path)
    new_seqs = [0]  # Each event's new sequence number. An omitted event maps to its cause, or to 0 if it has none.
    omitted: set[int] = set()  # the omitted SEND events
    seq = 0
    with TraceReader(path) as trace:
        yield replace(trace.header, lease_s=0.0).line()  # the web UI needs every message to derive leases
        for record in trace:
            cause = record.cause or 0
            if record.kind == SEND and not _near(times, record.time):
                omitted.add(record.seq)
            elif record.kind not in (DELIVER, DROP, DUPLICATE) or cause not in omitted:
                seq += 1
                values = {key: getattr(record, key) for key in _KEYS}  # `asdict` would copy every nested value.
                yield compact({**values, "seq": seq, "cause": new_seqs[cause] or None})
                new_seqs.append(seq)
                continue
            new_seqs.append(new_seqs[cause])
        yield replace(trace.ending, events=seq).line()


def _times(path: str) -> list[float]:
    """Return the times of all highlights except commits, which happen constantly."""
    with TraceReader(path) as trace:
        return [record.time for record in highlights(trace) if record.kind != COMMIT]


def _near(times: list[float], time: float) -> bool:
    position = bisect_left(times, time - NEAR_S)
    return position < len(times) and times[position] <= time + NEAR_S

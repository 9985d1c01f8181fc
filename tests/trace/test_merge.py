"""Merging the events of several servers into one trace."""

from collections import Counter
from typing import Any

from raftsim.trace.events import DELIVER
from raftsim.trace.merge import Merge
from raftsim.trace.record import Record


def test_merging_server_events_reconstructs_trace(calm: list[Record]) -> None:
    """A simulated run is split by server. Each part has its own numbers and no causes from other servers."""
    events = [record for record in calm if record.node]
    counts: Counter[str] = Counter()
    own: dict[int, tuple[str, int]] = {}
    merge = Merge(0.0)
    for record in events:
        counts[record.node] += 1
        own[record.seq] = record.node, counts[record.node]
        node, cause = own.get(record.cause or 0, ("", None))
        merge.add(_line(record, counts[record.node], cause if node == record.node else None))
    whole = list(merge.take(calm[-1].time))
    numbers = {record.seq: number for number, record in enumerate(events, 1)}
    for found, record in zip(whole, events, strict=True):
        relayed = record.kind == DELIVER and record.fields["type"] == "Relay"
        assert found == _line(record, numbers[record.seq], None if relayed else numbers.get(record.cause or 0))


def _line(record: Record, seq: int, cause: int | None) -> dict[str, Any]:
    return {
        "time": record.time,
        "seq": seq,
        "node": record.node,
        "kind": record.kind,
        "cause": cause,
        "fields": record.fields,
    }

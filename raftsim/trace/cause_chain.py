"""Follows the causes of an event back to their root, even in a trace file that doesn't fit in memory."""

from __future__ import annotations

from array import array
from collections.abc import Collection

from raftsim.trace.file import Record, TraceReader


class Chain:
    """Keeps the cause of every record. Call `note` for each of them, in order."""

    def __init__(self) -> None:
        self._causes = array("q", [0])  # by seq; 0: no cause

    def note(self, record: Record) -> None:
        self._causes.append(record.cause or 0)

    def __len__(self) -> int:
        return len(self._causes) - 1

    def back_from(self, seq: int) -> list[int]:
        """The event, its cause, the cause of that, and so on."""
        chain = [seq]
        while cause := self._causes[chain[-1]]:
            chain.append(cause)
        return chain


def pick(path: str, wanted: Collection[int]) -> dict[int, Record]:
    """The records with these numbers, in order. Raises BadTrace."""
    last = max(wanted, default=0)
    records: dict[int, Record] = {}
    with TraceReader(path) as trace:
        for record in trace:
            if record.seq in wanted:
                records[record.seq] = record
            if record.seq >= last:
                break
    return records

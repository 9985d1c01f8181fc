"""Follow an event's causes back to the root cause, even in a trace file that doesn't fit in memory."""

from array import array
from collections.abc import Collection

from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record


class Chain:
    """An index of each record's cause. Call `note` with every record, in order."""

    def __init__(self) -> None:
        self._causes = array("q", [0])  # indexed by seq; 0 means no cause

    def note(self, record: Record) -> None:
        self._causes.append(record.cause or 0)

    def __len__(self) -> int:
        return len(self._causes) - 1

    def back_from(self, seq: int) -> list[int]:
        """Return the sequence numbers of an event and its causes, ending with the root cause."""
        chain = [seq]
        while cause := self._causes[chain[-1]]:
            chain.append(cause)
        return chain


def read_records(path: str, seqs: Collection[int]) -> dict[int, Record]:
    """Return the records with the given sequence numbers, in trace order. Raises BadTrace."""
    last = max(seqs, default=0)
    records: dict[int, Record] = {}
    with TraceReader(path) as trace:
        for record in trace:
            if record.seq in seqs:
                records[record.seq] = record
            if record.seq >= last:
                break
    return records

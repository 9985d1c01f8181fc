"""Prepare a trace's client history for external checkers, treating each variable as a register.

As in Jepsen, a process runs one operation at a time. A process is retired after an unknown outcome, because its
operation may still take effect. The next operation is assigned to a new process.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from heapq import heappop, heappush
from itertools import count

from raftsim.trace.client_history import READ, UNKNOWN, WRITE, Decode, HistoryReader, Items, UnsupportedHistory
from raftsim.trace.record import Record


@dataclass(slots=True)
class Operation:
    """A read or write of a variable. A deleted variable has the value None.

    `ended` is "ok", "refused", or "unknown". It's also "unknown" if there was no response.
    """

    process: int
    function: str
    key: str
    value: Items | None
    called: Record
    returned: Record | None = None
    ended: str = UNKNOWN


def operations(records: Iterable[Record], decode: Decode) -> list[Operation]:
    """Return all writes and linearizable reads, in call order.

    A write whose request wasn't recorded starts with the first request, and never returns. Raises UnsupportedHistory.
    """
    reader = HistoryReader()
    for record in records:
        reader.note(record)
    if not reader.calls:
        return []
    history = reader.history(decode, complete=reader.has_entire_log)
    new_processes = count()
    exported = [
        Operation(next(new_processes), WRITE, change.key, change.items, reader.calls[0].request)
        for change in history.inferred
    ]
    idle: list[int] = []
    busy: list[tuple[int, int]] = []  # the event at which a process becomes idle, and the process
    for traced in history.operations:
        change, called = traced.change, traced.called
        if change is not None and change.expected is not None:
            raise UnsupportedHistory(f"event {called.seq} is a check-and-set by index, which registers don't support")
        while busy and busy[0][0] < called.seq:
            heappush(idle, heappop(busy)[1])
        process = heappop(idle) if idle else next(new_processes)
        if traced.returned is not None and traced.ended != UNKNOWN:
            heappush(busy, (traced.returned.seq, process))
        function, value = (READ, traced.observed) if change is None else (WRITE, change.items)
        exported.append(Operation(process, function, traced.key, value, called, traced.returned, traced.ended))
    return exported

"""Export a history for Porcupine, with one JSON object per line that has the fields of Porcupine's `Operation`.

Input is {"Op": "read" or "write", "Key", "Value"}, and Output is {"Value", "Unknown"}. A value is an object containing
the variable's items, or null. Refused operations are omitted because they had no effect. An operation with an unknown
outcome returns after all the others, and its output must match any value.
"""

from collections.abc import Iterable, Iterator

from raftsim.trace.client_history import Decode
from raftsim.trace.event_json import compact
from raftsim.trace.export.histories import operations
from raftsim.trace.record import Record


def porcupine(records: Iterable[Record], decode: Decode) -> Iterator[str]:
    """Yield the operations in call order. Raises UnsupportedHistory.

    Times are in nanoseconds. Simultaneous events are given distinct times, because their order is known and
    significant.
    """
    history = [operation for operation in operations(records, decode) if operation.ended != "refused"]
    event_times = {
        record.seq: record.time for operation in history for record in (operation.called, operation.returned) if record
    }
    times: dict[int, int] = {}
    last = -1
    for seq, time in sorted(event_times.items()):
        last = max(last + 1, round(time * 1e9))
        times[seq] = last
    for operation in history:
        succeeded = operation.ended == "ok" and operation.returned is not None
        written_value = operation.value if operation.function == "write" else None
        read_value = operation.value if operation.function == "read" and succeeded else None
        yield compact(
            {
                "ClientId": operation.process,
                "Input": {"Op": operation.function, "Key": operation.key, "Value": written_value},
                "Call": times[operation.called.seq],
                "Output": {"Value": read_value, "Unknown": not succeeded},
                "Return": times[operation.returned.seq] if succeeded and operation.returned else last + 1,
            }
        )

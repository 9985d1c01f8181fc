"""Exports a history for Porcupine: one JSON object per line, with the fields of its `Operation`.

Input is {"Op": "read" or "write", "Key", "Value"}, Output {"Value", "Unknown"}; a value is the object with a
variable's items, or null. Refused operations are left out, because they had no effect. Operations with an unknown
outcome return after all others, and their output must match any value.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from raftsim.trace.event_json import compact
from raftsim.trace.export.histories import Decode, operations
from raftsim.trace.file import Record


def porcupine(records: Iterable[Record], decode: Decode) -> Iterator[str]:
    """The operations in the order of their calls. Raises NoRegister.

    Times are nanoseconds. Events at the same instant get different times, because their order is known and matters.
    """
    history = [operation for operation in operations(records, decode) if operation.ended != "refused"]
    moments = {
        record.seq: record.time for operation in history for record in (operation.called, operation.returned) if record
    }
    times: dict[int, int] = {}
    last = -1
    for seq, time in sorted(moments.items()):
        last = max(last + 1, round(time * 1e9))
        times[seq] = last
    for operation in history:
        known = operation.ended == "ok" and operation.returned is not None
        wrote = operation.value if operation.function == "write" else None
        read = operation.value if operation.function == "read" and known else None
        yield compact(
            {
                "ClientId": operation.process,
                "Input": {"Op": operation.function, "Key": operation.key, "Value": wrote},
                "Call": times[operation.called.seq],
                "Output": {"Value": read, "Unknown": not known},
                "Return": times[operation.returned.seq] if known and operation.returned else last + 1,
            }
        )

"""Convert a trace's client history to the operations of the linearizability checker."""

from typing import Final

from raftsim.check import Operation
from raftsim.trace.client_history import OK, REFUSED, Change, History, Items, VariableOperation
from raftsim.trace.event_json import compact

UNKNOWN_CLIENT: Final = "an unknown client"
BEFORE: Final = 0  # a time before the first event, when unrecorded operations may have started


def client_name(number: int) -> str:
    return f"client {number}"


def variable_history(history: History) -> list[Operation]:
    """Return the history as `Map` operations, using event numbers as times."""
    inferred = [_pending(UNKNOWN_CLIENT, change, BEFORE) for change in history.inferred]
    return [*inferred, *filter(None, (_convert(operation, history) for operation in history.operations))]


def _convert(traced: VariableOperation, history: History) -> Operation | None:
    """Convert an operation, or return None if it had no effect and reveals nothing about the value."""
    client, change = client_name(traced.client), traced.change
    returned = None if traced.returned is None else traced.returned.seq
    if traced.is_conflict or (change is None and traced.ended == OK):
        return Operation(client, "get", traced.key, None, _text(traced.observed), traced.called.seq, returned)
    if change is None or traced.ended == REFUSED:
        return None
    operation = _pending(client, change, traced.called.seq)
    if change.expected is not None:
        expected = history.versions[change.key, change.expected] if change.expected else None
        operation.function = "cas"
        operation.argument = (_text(expected), _text(change.items))
    if traced.ended == OK:
        operation.returned = returned
        operation.output = True if operation.function == "cas" else None
    return operation


def _pending(client: str, change: Change, called: int) -> Operation:
    """Build a pending operation for an unconditional change."""
    return Operation(client, "delete" if change.items is None else "put", change.key, _text(change.items), None, called)


def _text(items: Items | None) -> str | None:
    """Format a variable as the value of its only item, or as JSON if it has several items."""
    if items is None:
        return None
    return str(*items.values()) if len(items) == 1 else compact(items)

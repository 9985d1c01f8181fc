"""Check the requests of a run without sending any more, reporting only what no correct cluster could have done."""

from collections import deque
from collections.abc import Iterable
from math import inf

from raftsim.check import CheckResult, Map, Operation, linearizable
from raftsim.scenario.model.history_periods import Restore, as_write, observable, periods, without_overwritten
from raftsim.scenario.model.request_history import RequestHistory


def checkable_history(requests: RequestHistory, client_operations: Iterable[Operation] = ()) -> list[Operation]:
    """Return the operations on the variables that steps read, up to the time when the guarantees ended."""
    operations = requests.operations()
    paths = {operation.key for operation in operations if operation.function == "get"}
    if not paths:
        return []
    operations += (write for operation in client_operations for write in as_write(operation))
    history = sorted(
        (operation for operation in operations if operation.key in paths), key=lambda operation: operation.called
    )
    return observable(history, requests.guaranteed_until, requests.guaranteed_until)


def check_periods(history: list[Operation], restores: Iterable[Restore] = ()) -> list[CheckResult]:
    """Check each period between restores for linearizability. The history must include every write."""
    return [linearizable(period, Map()) for period in periods(history, restores, without_overwritten)]


def has_unexplained_value(history: list[Operation]) -> bool:
    """Return whether a read returned a value that no write in the history has."""
    written = {(write.key, write.argument) for write in history if write.function == "put"}
    return any(read.output is not None and (read.key, read.output) not in written for read in history)


def outdated_read(history: list[Operation], since: float = -inf) -> str:
    """Describe the first read after `since` that returned an older version than an earlier response, or return "".

    This holds even if the history lacks some writes, because a variable's modify index never decreases. The message
    has no values, which may be secret.
    """
    versioned = [operation for operation in history if operation.index]
    responses = deque(
        sorted((earlier.returned, earlier.key, earlier.index) for earlier in versioned if earlier.returned is not None)
    )
    newest: dict[str, int] = {}
    for read in versioned:
        while responses and responses[0][0] < read.called:
            _, path, index = responses.popleft()
            newest[path] = max(index, newest.get(path, 0))
        if read.function == "get" and read.called >= since and read.index < newest.get(read.key, 0):
            return (
                f"a read of {read.key} returned the version at index {read.index}, "
                f"after an earlier response had the version at index {newest[read.key]}"
            )
    return ""

"""Reduce the clients' histories to the timing and outcome of each request."""

from collections.abc import Iterable, Mapping

from raftsim.check.client_history.operation import Operation
from raftsim.trace.client_history import OK, UNKNOWN
from raftsim.trace.timeline.write_stalls import TimedRequest


def calls_by_client(histories: Mapping[str, Iterable[Operation]]) -> dict[str, list[TimedRequest]]:
    """Group the calls by client."""
    calls: dict[str, list[TimedRequest]] = {}
    for history in histories.values():
        for operation in history:
            outcome = UNKNOWN if operation.returned is None else OK
            call = TimedRequest(operation.function, operation.called, operation.returned, outcome)
            calls.setdefault(operation.process, []).append(call)
    return calls

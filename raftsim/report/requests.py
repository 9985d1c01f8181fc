"""Build a report's client results from the requests in a trace."""

from __future__ import annotations

import itertools
from heapq import heappop, heappush
from typing import Final

from raftsim.check import CheckResult, Map, linearizable
from raftsim.report.client_results import summarize_result
from raftsim.report.client_waits import TimedRequest, latencies, longest_waits, longest_write_stall
from raftsim.report.report_model import Clients
from raftsim.report.variable_history import BEFORE, Call, NotCheckable, variable_history
from raftsim.trace.events import APPLY, CRASH, OUTCOME, REQUEST
from raftsim.trace.export.histories import Decode
from raftsim.trace.record import Record

MAX_CHECKED_OPERATIONS: Final = 50_000
_FUNCTIONS: Final = {"Query": "read", "Command": "write"}


class Requests:
    """Collects client requests from a trace.

    A trace doesn't identify clients, but each client has only one request outstanding at a time. The number of clients
    is therefore taken to be the peak number of concurrent requests.
    """

    def __init__(self) -> None:
        self._calls: list[Call] = []
        self._new_clients = itertools.count(1)
        self._free: list[int] = []
        self._waiting: dict[tuple[str, int], tuple[int, Call]] = {}
        self._applied: dict[int, Record] = {}  # the first APPLY event for each index
        self._has_all_entries = True  # after a recovery, an index can be reused for a different entry

    def note(self, record: Record) -> None:
        if record.kind == REQUEST:
            # Skip relayed requests and operator requests.
            if record.cause is None and record.fields[1]["type"] in _FUNCTIONS:
                self._start(record)
        elif record.kind == OUTCOME:
            self._end((record.node, record.fields[0]), record)
        elif record.kind == CRASH:
            for request_key in [request_key for request_key in self._waiting if request_key[0] == record.node]:
                self._end(request_key, record)
        elif record.kind == APPLY:
            self._has_all_entries &= self._applied.setdefault(record.fields[0], record).fields == record.fields

    def result(self, end_s: float, decode: Decode, *, complete: bool = False) -> Clients | None:
        """Return the client results, or None if there were no requests.

        `decode` splits a command into its parts for the linearizability check. `complete` means that the trace has
        every event since the cluster was bootstrapped.
        """
        if not self._calls:
            return None
        by_client: dict[str, list[TimedRequest]] = {}
        for call in self._calls:
            returned_s = None if call.response is None else call.response.time
            function = _FUNCTIONS[call.request.fields[1]["type"]]
            by_client.setdefault(call.client, []).append(
                TimedRequest(function, call.request.time, returned_s, call.ended)
            )
        timings = longest_waits(by_client, end_s), latencies(by_client), longest_write_stall(by_client, end_s)
        history_result = self._check(decode, complete=complete and self._has_all_entries)
        if isinstance(history_result, str):
            return Clients("", history_result, (), *timings)
        records = [record for call in self._calls for record in (call.request, call.response) if record is not None]
        times: dict[float, float] = {record.seq: record.time for record in records}
        times[BEFORE] = records[0].time
        return Clients(*summarize_result(history_result, times), *timings)

    def _start(self, record: Record) -> None:
        number = heappop(self._free) if self._free else next(self._new_clients)
        self._calls.append(Call(f"client {number}", record))
        self._waiting[record.node, record.fields[0]] = number, self._calls[-1]

    def _end(self, request_key: tuple[str, int], record: Record) -> None:
        if request_key in self._waiting:
            number, call = self._waiting.pop(request_key)
            call.response = record
            heappush(self._free, number)

    def _check(self, decode: Decode, *, complete: bool) -> CheckResult | str:
        """Check the history, or return the reason it can't be checked."""
        if len(self._calls) > MAX_CHECKED_OPERATIONS:
            return f"not checked: more than {MAX_CHECKED_OPERATIONS:,} operations"
        try:
            return linearizable(variable_history(self._calls, self._applied.values(), decode, complete), Map())
        except NotCheckable as error:
            return f"not checked: {error}"

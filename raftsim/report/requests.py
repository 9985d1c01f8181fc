"""Build a report's client results from the requests in a trace."""

from typing import Final

from raftsim.check import CheckResult, Map, linearizable
from raftsim.report.client_results import summarize_result
from raftsim.report.client_waits import latencies, longest_waits
from raftsim.report.report_model import Clients
from raftsim.report.variable_history import BEFORE, client_name, variable_history
from raftsim.trace.client_history import Call, Decode, HistoryReader, UnsupportedHistory
from raftsim.trace.record import Record
from raftsim.trace.timeline.write_stalls import TimedRequest

MAX_CHECKED_OPERATIONS: Final = 50_000


class Requests:
    """Collects client requests from a trace."""

    def __init__(self) -> None:
        self._reader = HistoryReader()

    def note(self, record: Record) -> None:
        self._reader.note(record)

    def timed(self) -> list[TimedRequest]:
        return [_timed(call) for call in self._reader.calls]

    def result(self, end_s: float, decode: Decode, *, complete: bool = False) -> Clients | None:
        """Return the client results, or None if there were no requests.

        `decode` splits a command into its parts for the linearizability check. `complete` means that the trace has
        every event since the cluster was bootstrapped.
        """
        calls = self._reader.calls
        if not calls:
            return None
        by_client: dict[str, list[TimedRequest]] = {}
        for call in calls:
            by_client.setdefault(client_name(call.client), []).append(_timed(call))
        timings = longest_waits(by_client, end_s), latencies(by_client)
        history_result = self._check(decode, complete=complete)
        if isinstance(history_result, str):
            return Clients("", history_result, (), *timings)
        records = [record for call in calls for record in (call.request, call.response) if record is not None]
        times: dict[float, float] = {record.seq: record.time for record in records}
        times[BEFORE] = records[0].time
        return Clients(*summarize_result(history_result, times), *timings)

    def _check(self, decode: Decode, *, complete: bool) -> CheckResult | str:
        """Check the history, or return the reason it can't be checked."""
        if len(self._reader.calls) > MAX_CHECKED_OPERATIONS:
            return f"not checked: more than {MAX_CHECKED_OPERATIONS:,} operations"
        try:
            return linearizable(variable_history(self._reader.history(decode, complete=complete)), Map())
        except UnsupportedHistory as error:
            return f"not checked: {error}"


def _timed(call: Call) -> TimedRequest:
    returned_s = None if call.response is None else call.response.time
    return TimedRequest(call.function, call.request.time, returned_s, call.ended)

"""Results for a client group: operations, latencies, and the longest outage observed."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Callable
from itertools import pairwise
from math import inf

from raftsim.check import Operation
from raftsim.scenario.model.target import ClientRun
from raftsim.server.requests import OK
from raftsim.trace.timeline.write_stalls import TimedRequest


class ClientGroupResults:
    """Runs a client group and collects its results.

    `begin` starts the clients, given a prefix for their names. `now` returns the current time.
    """

    def __init__(self, name: str, begin: Callable[[str], ClientRun], now: Callable[[], float]) -> None:
        self.name = name
        self._begin = begin
        self._now = now
        self._runs: list[ClientRun] = []
        self._times: list[tuple[float, float]] = []  # (start, end) of each run; end is inf while it's active
        self._suspended = False
        self._examined: Counter[int] = Counter()  # how many of each run's operations `acked` has seen
        self._acked_call_times: list[float] = []  # sorted
        self.start()

    def start(self) -> None:
        """Start a new set of clients.

        They get new names, because a stopped client may still have an operation in flight.
        """
        if not self._times or self._times[-1][1] < inf:
            self._runs.append(self._begin(f"{self.name}{len(self._runs) or ''}-"))
            self._times.append((self._now(), inf))

    def stop(self) -> None:
        """Stop the clients from starting new operations."""
        started, stopped = self._times[-1]
        if stopped == inf:
            self._runs[-1].stop()
            self._times[-1] = started, self._now()

    def suspend(self) -> None:
        """Suspend the clients until `resume` is called. Clients that were already stopped stay stopped."""
        self._suspended = self._times[-1][1] == inf
        self.stop()

    def resume(self) -> None:
        if self._suspended:
            self._suspended = False
            self.start()

    @property
    def idle(self) -> bool:
        """Whether all operations have finished."""
        return all(run.idle for run in self._runs)

    def history(self) -> list[Operation]:
        """Return every operation that took effect or may have, sorted by call time."""
        return sorted(
            (operation for run in self._runs for operation in run.history()), key=lambda operation: operation.called
        )

    def writers_requests(self) -> list[TimedRequest]:
        """Return the times and the outcome of every call, or nothing if the group has only read."""
        return [request for run in self._runs for request in _as_waiting_writers(run.requests())]

    def acked(self, since: float) -> int:
        """Return the number of acknowledged operations that started after `since`."""
        # This is called after every event, so it only examines each operation once.
        for number, run in enumerate(self._runs):
            finished = run.operations[self._examined[number] :]
            self._examined[number] += len(finished)
            for operation in finished:
                if operation.returned is not None:
                    insort(self._acked_call_times, operation.called)
        return len(self._acked_call_times) - bisect_left(self._acked_call_times, since)

    def longest_gap(self, since: float) -> float:
        """Return the longest time the clients went without a response while they were active.

        The wait for the very first response is excluded, because the cluster wasn't serving requests yet.
        """
        gaps = [0.0]
        for number, (run, (started, stopped)) in enumerate(zip(self._runs, self._times, strict=True)):
            start = max(started, since)
            end = min(stopped, self._now())
            return_times = (operation.returned for operation in run.operations if operation.returned is not None)
            response_times = sorted(time for time in return_times if start <= time <= end)
            was_serving = number > 0 or since > started
            if start < end and (response_times or was_serving):
                first = [start] if was_serving else []
                gaps += [after - before for before, after in pairwise([*first, *response_times, end])]
        return max(gaps)

    def latencies(self, since: float) -> list[float]:
        """Return the sorted latencies of the operations that started after `since`.

        An operation that got no response is timed until the group receives its next response or stops.
        """
        completed = [
            (operation.called, operation.returned)
            for run in self._runs
            for operation in run.operations
            if operation.returned is not None
        ]
        durations = [returned - called for called, returned in completed if called >= since]
        response_times = sorted(returned for _, returned in completed)
        now = self._now()
        for run, (_, stopped) in zip(self._runs, self._times, strict=True):
            for called, abandoned in run.unanswered():
                if called >= since:
                    next_index = bisect_left(response_times, abandoned)
                    cutoff = min(now, max(stopped, abandoned))
                    durations.append(min([*response_times[next_index : next_index + 1], cutoff]) - called)
        return sorted(durations)


def _as_waiting_writers(requests: list[TimedRequest]) -> list[TimedRequest]:
    """Return the requests of clients that keep trying, or nothing if they have only read.

    Any failed request keeps its client from writing: a write until the next write, and a read until the next request.
    """
    request_times = sorted(request.called_s for request in requests)
    write_times = sorted(request.called_s for request in requests if request.is_write)

    def as_wait(request: TimedRequest) -> TimedRequest:
        if request.ended == OK or request.returned_s is None:
            return request
        times = write_times if request.is_write else request_times
        following = bisect_left(times, request.returned_s)
        until_s = times[following] if following < len(times) else request.returned_s
        return TimedRequest("write", request.called_s, until_s, request.ended)

    return list(map(as_wait, requests)) if write_times else []

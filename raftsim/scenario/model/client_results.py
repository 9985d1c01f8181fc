"""Results for a client group: operations, latencies, and the longest outage observed."""

from bisect import bisect_left
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from math import inf

from raftsim.check import Operation
from raftsim.scenario.model.response_times import AckedCalls, Latencies, ResponseGaps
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
        self._examined: Counter[int] = Counter()  # how many of each run's operations have been summarized
        self._examined_failures: Counter[int] = Counter()
        # For each run, the start and end times of the failed calls that no response has followed yet.
        self._waiting: defaultdict[int, deque[tuple[float, float]]] = defaultdict(deque)
        self._acked = AckedCalls()
        self._latencies = Latencies()
        self._gaps: defaultdict[int, ResponseGaps] = defaultdict(ResponseGaps)  # for each run, while it was active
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
        self._examine_new_operations()
        return self._acked.count(since)

    def longest_gap(self, since: float) -> float:
        """Return the longest time the clients went without a response while they were active.

        The wait for the very first response is excluded, because the cluster wasn't serving requests yet.
        """
        self._examine_new_operations()
        longest = 0.0
        for number, (started, stopped) in enumerate(self._times):
            start, end = max(started, since), min(stopped, self._now())
            if start < end:
                was_serving = number > 0 or since > started
                longest = max(longest, self._gaps[number].longest(start, end, counts_first_wait=was_serving))
        return longest

    def latency(self, since: float, quantile: float) -> float | None:
        """Return a quantile of the latencies of the operations that started after `since`, or None if none have.

        An operation that got no response is timed until the group receives its next response or stops.
        """
        self._examine_new_operations()
        in_flight = [called for number in range(len(self._runs)) for called in self._examine_unanswered(number)]
        return self._latencies.quantile(quantile, since, self._now(), in_flight)

    def _examine_unanswered(self, number: int) -> list[float]:
        """Update the latencies of a run's failed calls, and return the start times of its calls in flight."""
        in_flight = []
        waiting = self._waiting[number]
        for called, abandoned in self._runs[number].unanswered(self._examined_failures[number]):
            if abandoned == inf:
                in_flight.append(called)
            else:
                self._examined_failures[number] += 1
                waiting.append((called, abandoned))
                self._latencies.start_wait(called)
        _, stopped = self._times[number]
        while waiting:
            called, abandoned = waiting[0]
            ended = min(self._acked.next_return(abandoned), max(stopped, abandoned))
            if ended == inf:
                break
            waiting.popleft()
            self._latencies.end_wait(called, ended)
        return in_flight

    def _examine_new_operations(self) -> None:
        for number, (run, (_, stopped)) in enumerate(zip(self._runs, self._times, strict=True)):
            finished = run.operations[self._examined[number] :]
            self._examined[number] += len(finished)
            for operation in finished:
                if operation.returned is not None:
                    self._acked.add(operation.called, operation.returned)
                    self._latencies.add(operation.called, operation.returned)
                    if operation.returned <= stopped:
                        self._gaps[number].add(operation.returned)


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

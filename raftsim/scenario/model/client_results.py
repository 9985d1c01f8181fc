"""The results of a group of clients: their operations, their latencies, and the longest outage they saw."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable
from itertools import pairwise
from math import inf

from raftsim.check import Operation
from raftsim.scenario.model.target import ClientRun


class ClientGroupResults:
    """One group of clients. `begin` starts its clients under names with the given prefix; `now` returns the time."""

    def __init__(self, name: str, begin: Callable[[str], ClientRun], now: Callable[[], float]) -> None:
        self.name = name
        self._begin = begin
        self._now = now
        self._runs: list[ClientRun] = []
        self._times: list[tuple[float, float]] = []  # the beginning and the end of each shift, inf while it lasts
        self._rests = False
        self._counted: dict[float, tuple[int, int]] = {}  # since -> (operations looked at, how many were acknowledged)
        self.start()

    def start(self) -> None:
        """Start new clients. They have new names, since an operation of a stopped client may still be running."""
        if not self._times or self._times[-1][1] < inf:
            self._runs.append(self._begin(f"{self.name}{len(self._runs) or ''}-"))
            self._times.append((self._now(), inf))

    def stop(self) -> None:
        """Let the clients begin no new operation."""
        began, until = self._times[-1]
        if until == inf:
            self._runs[-1].stop()
            self._times[-1] = began, self._now()

    def rest(self) -> None:
        """Stop until `go_on`, unless the clients had stopped before."""
        self._rests = self._times[-1][1] == inf
        self.stop()

    def go_on(self) -> None:
        if self._rests:
            self._rests = False
            self.start()

    @property
    def idle(self) -> bool:
        """Whether no operation is running."""
        return all(run.idle for run in self._runs)

    def history(self) -> list[Operation]:
        """Every operation that happened or may have happened, sorted by the time of its call."""
        return sorted(
            (operation for run in self._runs for operation in run.history()), key=lambda operation: operation.called
        )

    def acked(self, since: float) -> int:
        """The number of acknowledged operations that were called after `since`."""
        seen, count = self._counted.get(since, (0, 0))
        ended = sum(len(run.operations) for run in self._runs)
        if seen != ended:  # `acked` is called after every event, and few events end an operation
            operations = (operation for run in self._runs for operation in run.operations)
            count = sum(operation.returned is not None and operation.called >= since for operation in operations)
            self._counted[since] = ended, count
        return count

    def longest_gap(self, since: float) -> float:
        """The longest time without a response while the clients were working.

        The time before the very first response does not count: the cluster did not serve yet.
        """
        gaps = [0.0]
        for number, (run, (began, until)) in enumerate(zip(self._runs, self._times, strict=True)):
            begin = max(began, since)
            end = min(until, self._now())
            ended = (operation.returned for operation in run.operations if operation.returned is not None)
            answers = sorted(time for time in ended if begin <= time <= end)
            was_serving = number > 0 or since > began
            if begin < end and (answers or was_serving):
                first = [begin] if was_serving else []
                gaps += [after - before for before, after in pairwise([*first, *answers, end])]
        return max(gaps)

    def latencies(self, since: float) -> list[float]:
        """The durations of the operations that were called after `since`, sorted.

        One without an answer lasts until the group gets its next answer, or stops.
        """
        ended = [
            (operation.called, operation.returned)
            for run in self._runs
            for operation in run.operations
            if operation.returned is not None
        ]
        durations = [returned - called for called, returned in ended if called >= since]
        answers = sorted(returned for _, returned in ended)
        now = self._now()
        for run, (_, stopped) in zip(self._runs, self._times, strict=True):
            for called, given_up in run.unanswered():
                if called >= since:
                    following = bisect_left(answers, given_up)
                    last = min(now, max(stopped, given_up))
                    durations.append(min([*answers[following : following + 1], last]) - called)
        return sorted(durations)

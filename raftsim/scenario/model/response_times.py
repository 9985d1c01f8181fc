"""Summaries of a client group's responses that are updated one response at a time.

Conditions read them after every event, so a read must not examine the earlier responses again.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from itertools import pairwise
from math import inf
from typing import Final

_MAX_CACHED_STARTS: Final = 8  # Each one makes every response cost a little more.


class ResponseGaps:
    """The gaps between responses."""

    def __init__(self) -> None:
        self._times: list[float] = []  # sorted
        self._longest: list[tuple[float, float]] = []  # (start, length) of each gap that's longer than all later gaps

    def add(self, time: float) -> None:
        if not self._times or time >= self._times[-1]:
            if self._times:
                self._add_gap(self._times[-1], time)
            self._times.append(time)
        else:
            insort(self._times, time)
            self._longest.clear()
            for before, after in pairwise(self._times):
                self._add_gap(before, after)

    def _add_gap(self, start: float, end: float) -> None:
        while self._longest and self._longest[-1][1] <= end - start:
            self._longest.pop()
        self._longest.append((start, end - start))

    def longest(self, start: float, end: float, *, counts_first_wait: bool) -> float:
        """Return the longest time without a response from `start` to `end`. No response may be later than `end`."""
        first = bisect_left(self._times, start)
        if first == len(self._times):
            return end - start if counts_first_wait else 0.0
        position = bisect_left(self._longest, (start, 0.0))
        between = self._longest[position][1] if position < len(self._longest) else 0.0
        return max(self._times[first] - start if counts_first_wait else 0.0, between, end - self._times[-1])


class AckedCalls:
    """The start times and the latencies of the acknowledged calls."""

    def __init__(self) -> None:
        self._calls: list[tuple[float, float]] = []  # sorted (call time, latency)
        self._return_times: list[float] = []  # sorted
        self._latencies: dict[float, list[float]] = {}  # the results of `latencies`, by start

    def add(self, called: float, returned: float) -> None:
        insort(self._calls, (called, returned - called))
        insort(self._return_times, returned)
        for since, latencies in self._latencies.items():
            if called >= since:
                insort(latencies, returned - called)

    def count(self, since: float) -> int:
        return len(self._calls) - bisect_left(self._calls, (since, 0.0))

    def latencies(self, since: float) -> list[float]:
        """Return the sorted latencies of the calls that started after `since`. Don't change the list."""
        if since not in self._latencies:
            if len(self._latencies) >= _MAX_CACHED_STARTS:
                del self._latencies[next(iter(self._latencies))]
            calls = self._calls[bisect_left(self._calls, (since, 0.0)) :]
            self._latencies[since] = sorted(latency for _, latency in calls)
        return self._latencies[since]

    def next_return(self, time: float) -> float:
        """Return the time of the first response at or after `time`, or infinity if there's none yet."""
        position = bisect_left(self._return_times, time)
        return self._return_times[position] if position < len(self._return_times) else inf

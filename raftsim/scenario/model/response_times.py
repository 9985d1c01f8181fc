"""Summaries of a client group's responses that are updated one response at a time.

Conditions read them after every event, so a read must not examine the earlier responses again.
"""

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
    """The start and end times of the acknowledged calls."""

    def __init__(self) -> None:
        self._call_times: list[float] = []  # sorted
        self._return_times: list[float] = []  # sorted

    def add(self, called: float, returned: float) -> None:
        insort(self._call_times, called)
        insort(self._return_times, returned)

    def count(self, since: float) -> int:
        return len(self._call_times) - bisect_left(self._call_times, since)

    def next_return(self, time: float) -> float:
        """Return the time of the first response at or after `time`, or infinity if there's none yet."""
        position = bisect_left(self._return_times, time)
        return self._return_times[position] if position < len(self._return_times) else inf


class Latencies:
    """The latencies of calls. A waiting call's latency grows with the current time, until its wait ends."""

    def __init__(self) -> None:
        self._ended: list[tuple[float, float]] = []  # sorted (call time, latency)
        self._waiting: list[float] = []  # sorted call times
        self._cache: dict[float, list[float]] = {}  # the results of `_ended_since`

    def add(self, called: float, ended: float) -> None:
        insort(self._ended, (called, ended - called))
        for since, latencies in self._cache.items():
            if called >= since:
                insort(latencies, ended - called)

    def start_wait(self, called: float) -> None:
        insort(self._waiting, called)

    def end_wait(self, called: float, ended: float) -> None:
        del self._waiting[bisect_left(self._waiting, called)]
        self.add(called, ended)

    def quantile(self, quantile: float, since: float, now: float, in_flight: list[float]) -> float | None:
        """Return a quantile for the calls that started after `since`, or None if there are none.

        `in_flight` has the start times of a few more calls to include.
        """
        ended = self._ended_since(since)
        others = [now - called for called in in_flight if called >= since]
        waits = len(self._waiting) - bisect_left(self._waiting, since)
        count = len(ended) + waits + len(others)
        if not count:
            return None
        rank = min(count - 1, int(quantile * count))

        def wait(position: int) -> float:  # in ascending order
            return now - self._waiting[-1 - position]

        # Each call in flight can shift the rest by one place, so the shortest of the rest can't have that rank.
        skipped = max(0, rank - len(others))
        skipped_waits = bisect_left(
            range(min(skipped, waits)),
            x=True,
            lo=max(0, skipped - len(ended)),
            key=lambda position: wait(position) >= ended[skipped - position - 1],
        )
        needed = rank - skipped + 1
        others += ended[skipped - skipped_waits : skipped - skipped_waits + needed]
        others += map(wait, range(skipped_waits, min(waits, skipped_waits + needed)))
        return sorted(others)[needed - 1]

    def _ended_since(self, since: float) -> list[float]:
        if since not in self._cache:
            if len(self._cache) >= _MAX_CACHED_STARTS:
                del self._cache[next(iter(self._cache))]
            calls = self._ended[bisect_left(self._ended, (since, 0.0)) :]
            self._cache[since] = sorted(latency for _, latency in calls)
        return self._cache[since]

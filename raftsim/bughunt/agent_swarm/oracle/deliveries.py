"""When each server's messages reached each other server, which shows who was certainly reachable or silent."""

from bisect import bisect_right
from collections import defaultdict
from itertools import pairwise
from math import inf


class Deliveries:
    """Servers are identified by ID."""

    def __init__(self) -> None:
        self._last_heard: dict[str, float] = {}
        self._timely: defaultdict[tuple[str, str], list[float]] = defaultdict(list)

    def record(self, sender: str, receiver: str, time: float, *, is_timely: bool) -> None:
        self._last_heard[sender] = time
        if is_timely:
            self._timely[sender, receiver].append(time)

    def last_heard(self, sender: str) -> float:
        return self._last_heard.get(sender, -inf)

    def count(self, sender: str, receiver: str, start: float, end: float) -> int:
        """Return how many timely messages arrived during a period."""
        times = self._timely[sender, receiver]
        return bisect_right(times, end) - bisect_right(times, start)

    def longest_gap_s(self, first: str, second: str, start: float, end: float) -> float:
        """Return the longest time without a timely message in either direction, including a gap that spans `start`."""
        gaps = []
        for times in (self._timely[first, second], self._timely[second, first]):
            earlier = bisect_right(times, start)
            if not earlier:
                return inf
            gaps += [
                after - before for before, after in pairwise([*times[earlier - 1 : bisect_right(times, end)], end])
            ]
        return max(gaps)

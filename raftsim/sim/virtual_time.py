"""Virtual time: the event queue, and the server turns that are due.

The times are a list of their own, because `bisect` compares numbers several times as fast as a heap compares tuples.
All lists are in falling order of time: the next event is the last item, and most new events come soon, so few items
move. Events of the same time happen in the order they were added. Nothing here is random.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from typing import Any

Entry = tuple[float, Callable[[Any], None], Any]  # a time, the function to call then, and its argument


class Timeline:
    __slots__ = ("_acts", "_args", "_times", "due", "events", "now")

    def __init__(self) -> None:
        self.now = 0.0
        self.events = 0  # entries of the queue that have happened
        # The queue. Times are negated, because `bisect` needs a rising order.
        self._times: list[float] = []
        self._acts: list[Callable[[Any], None]] = []
        self._args: list[Any] = []
        self.due: list[Callable[[], None]] = []  # turns to take before the next entry, in the order they were asked for

    def at(self, time: float, act: Callable[[Any], None], arg: Any) -> None:
        """Call `act(arg)` at `time`, or now if that has passed."""
        key = -time if time > self.now else -self.now
        place = bisect_left(self._times, key)
        self._times.insert(place, key)
        self._acts.insert(place, act)
        self._args.insert(place, arg)

    @property
    def next_time(self) -> float | None:
        """The time of the next entry. None if there is none."""
        return -self._times[-1] if self._times else None

    def entries(self) -> Iterator[Entry]:
        """The queue, the next entry first."""
        for key, act, arg in zip(reversed(self._times), reversed(self._acts), reversed(self._args), strict=True):
            yield -key, act, arg

    def cancel(self, entry: Entry) -> None:
        """Remove an entry from the queue."""
        place = -1 - list(self.entries()).index(entry)
        del self._times[place], self._acts[place], self._args[place]

    def take_turns(self) -> None:
        """Take every turn that is due, also those that become due meanwhile."""
        for turn in self.due:  # grows while it is walked
            turn()
        self.due.clear()

    def advance(self, end: float, until: Callable[[], bool] | None, alarms: Sequence[object]) -> bool:
        """Handle all events up to `end`. Returns True as soon as `until()` holds, False at `end` or the first alarm."""
        times = self._times  # local names are faster in the simulator's innermost loop
        acts = self._acts
        args = self._args
        due = self.due
        self.take_turns()
        while not alarms and times and -times[-1] <= end:
            self.now = -times.pop()
            self.events += 1
            acts.pop()(args.pop())
            if due:
                for turn in due:  # as in `take_turns`
                    turn()
                due.clear()
            if until is not None and until():
                return True
        if not alarms:
            self.now = end
        return False

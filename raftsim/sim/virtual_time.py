"""Implement virtual time with an event queue and a list of pending server turns.

Times are stored in a separate list because `bisect` compares numbers several times faster than a heap compares tuples.
All the lists are sorted by descending time, so the next event is the last item. Most new events are due soon, which
means that an insertion moves few items. Events scheduled for the same time run in the order they were added. Nothing in
this module is random.
"""

from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Any

Entry = tuple[float, Callable[[Any], None], Any]  # (time, callback, argument)


class Timeline:
    __slots__ = ("_actions", "_args", "_times", "due", "events", "now")

    def __init__(self) -> None:
        self.now = 0.0
        self.events = 0  # the number of queue entries handled so far
        # The event queue. Times are negated because `bisect` requires ascending order.
        self._times: list[float] = []
        self._actions: list[Callable[[Any], None]] = []
        self._args: list[Any] = []
        self.due: list[Callable[[], None]] = []  # turns to run before the next entry, in the order requested

    def at(self, time: float, action: Callable[[Any], None], arg: Any) -> None:
        """Call `action(arg)` at `time`, or at the current time if `time` is in the past."""
        key = -time if time > self.now else -self.now
        position = bisect_left(self._times, key)
        self._times.insert(position, key)
        self._actions.insert(position, action)
        self._args.insert(position, arg)

    @property
    def next_time(self) -> float | None:
        """The time of the next entry, or None if the queue is empty."""
        return -self._times[-1] if self._times else None

    def entries(self) -> Iterator[Entry]:
        """Yield the queued entries in the order they'll run."""
        for key, action, arg in zip(reversed(self._times), reversed(self._actions), reversed(self._args), strict=True):
            yield -key, action, arg

    def cancel(self, entry: Entry) -> None:
        """Remove an entry from the queue."""
        position = -1 - list(self.entries()).index(entry)
        del self._times[position], self._actions[position], self._args[position]

    def hasten(self, is_chosen: Callable[[Entry], bool]) -> None:
        """Move the chosen entries to the current time, keeping their order."""
        entries = list(self.entries())
        self._times.clear()
        self._actions.clear()
        self._args.clear()
        for entry in reversed([entry for entry in entries if not is_chosen(entry)]):
            self._times.append(-entry[0])
            self._actions.append(entry[1])
            self._args.append(entry[2])
        for _, action, arg in filter(is_chosen, entries):
            self.at(self.now, action, arg)

    def take_turns(self) -> None:
        """Run all pending turns, including any that those turns request."""
        for turn in self.due:  # The list can grow during iteration.
            turn()
        self.due.clear()

    def advance(self, end: float, until: Callable[[], bool] | None, alarms: Sequence[object]) -> bool:
        """Handle all events up to time `end`.

        Returns True as soon as `until()` is true. Returns False on reaching `end`, or as soon as `alarms` isn't empty.
        """
        times = self._times  # Local variables are faster, and this is the simulator's innermost loop.
        actions = self._actions
        args = self._args
        due = self.due
        self.take_turns()
        while not alarms and times and -times[-1] <= end:
            self.now = -times.pop()
            self.events += 1
            actions.pop()(args.pop())
            if due:
                for turn in due:  # This inlines `take_turns`.
                    turn()
                due.clear()
            if until is not None and until():
                return True
        if not alarms:
            self.now = end
        return False


class DeferredEntries:
    """Entries in a timeline that can be released before their time."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        self._waiting: deque[tuple[float, Any]] = deque()  # each entry's time and argument

    def at(self, time: float, action: Callable[[Any], None], arg: Any) -> None:
        while self._waiting and self._waiting[0][0] < self._timeline.now:
            self._waiting.popleft()
        self._waiting.append((time, arg))
        self._timeline.at(time, action, arg)

    def release(self) -> None:
        if self._waiting:
            waiting = {(time, id(arg)) for time, arg in self._waiting}
            self._timeline.hasten(lambda entry: (entry[0], id(entry[2])) in waiting)
            self._waiting.clear()

"""The clock of a simulated server: one timer, and virtual time as that server sees it."""

from __future__ import annotations

from collections.abc import Callable
from math import inf

from raftsim.server.faults.clock_model import TRUE, ClockModel
from raftsim.server.ports import Clock
from raftsim.sim.virtual_time import Timeline

EPOCH_NS = 1_700_000_000 * 10**9  # the wall time at which every run begins


class SimClock(Clock):
    """Calls `turn` when the timer rings or a turn was asked for. `set` gives the clock a wrong rate.

    A server moves its deadline with almost every message, nearly always further away. So a queue entry stays in its
    place and is renewed when it rings too early, instead of filling the queue with dead entries.
    """

    __slots__ = ("_armed", "_deadline", "_dial", "_due", "_timeline", "_turn", "_turn_due")

    def __init__(self, timeline: Timeline, turn: Callable[[], None]) -> None:
        self._timeline = timeline
        self._turn = turn
        self._turn_due = False
        self._due = self._take_turn  # made once, not for every turn
        self._deadline = inf
        self._armed = inf  # the true time of the entry in the queue
        self._dial: ClockModel | None = None  # None: true time, as nearly all clocks have

    def now(self) -> float:
        if self._dial is None:
            return self._timeline.now
        return self._dial.shows(self._timeline.now)

    def wall_ns(self) -> int:
        return EPOCH_NS + round(self.now() * 1e9)

    def set(self, rate: float, jump_s: float) -> None:
        """Jump forward, and run `rate` times as fast as true time from now on. Raises ValueError for a step back.

        A timer that is armed rings at its deadline on the new clock.
        """
        self._dial = (self._dial or TRUE).turned(self._timeline.now, rate, jump_s)
        self._armed = inf
        self.wake_at(self._deadline)

    def wake_at(self, deadline: float) -> None:
        self._deadline = deadline
        due = deadline if self._dial is None else self._dial.true_time(deadline)
        if due < self._armed:
            self._armed = due
            self._timeline.at(due, self._ring, due)

    def schedule_turn(self) -> None:
        if not self._turn_due:
            self._turn_due = True
            self._timeline.due.append(self._due)

    def cancel(self) -> None:
        """Forget the deadline: the server is gone."""
        self._deadline = self._armed = inf

    def _ring(self, armed: float) -> None:
        if armed != self._armed:
            return  # an earlier deadline took its place
        self._armed = inf
        due = self._deadline if self._dial is None else self._dial.true_time(self._deadline)
        if due > self._timeline.now:
            self.wake_at(self._deadline)
            return
        if self.now() < self._deadline:  # rounding error: the server would go back to sleep until now, for ever
            self._dial = ClockModel(self._timeline.now, self._deadline, self._dial.rate if self._dial else 1.0)
        self._deadline = inf
        self.schedule_turn()

    def _take_turn(self) -> None:
        self._turn_due = False
        self._turn()

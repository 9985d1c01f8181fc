"""Simulate a server's clock, which provides a single timer and the server's own view of virtual time."""

from collections.abc import Callable
from math import inf

from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel
from raftsim.server.ports import Clock
from raftsim.sim.virtual_time import Timeline

EPOCH_NS = 1_700_000_000 * 10**9  # the wall-clock time at which every run starts


class SimClock(Clock):
    """A clock that calls `turn` when its timer fires or a turn is requested. Use `set` to skew it.

    A server moves its deadline on almost every message, and nearly always to a later time. To avoid filling the queue
    with stale entries, the clock leaves the existing entry in place and reschedules it if it fires too early.
    """

    __slots__ = ("_armed", "_deadline", "_due", "_skew", "_timeline", "_turn", "_turn_due")

    def __init__(self, timeline: Timeline, turn: Callable[[], None]) -> None:
        self._timeline = timeline
        self._turn = turn
        self._turn_due = False
        self._due = self._take_turn  # Bind the method once instead of on every turn.
        self._deadline = inf
        self._armed = inf  # the true time of the queued entry
        self._skew: ClockModel | None = None  # None for an accurate clock, which is the usual case

    def now(self) -> float:
        if self._skew is None:
            return self._timeline.now
        return self._skew.reading_at(self._timeline.now)

    @property
    def rate(self) -> float:
        return (self._skew or TRUE_CLOCK).rate

    def wall_ns(self) -> int:
        return EPOCH_NS + round(self.now() * 1e9)

    def set(self, rate: float, jump_s: float) -> None:
        """Jump forward by `jump_s`, and then run at `rate` times true speed. Raises ValueError for a backward jump.

        A pending timer fires when the adjusted clock reaches its deadline.
        """
        self._skew = (self._skew or TRUE_CLOCK).adjusted(self._timeline.now, rate, jump_s)
        self._armed = inf
        self.wake_at(self._deadline)

    def wake_at(self, deadline: float) -> None:
        self._deadline = deadline
        due = deadline if self._skew is None else self._skew.true_time(deadline)
        if due < self._armed:
            self._armed = due
            self._timeline.at(due, self._fire, due)

    def schedule_turn(self) -> None:
        if not self._turn_due:
            self._turn_due = True
            self._timeline.due.append(self._due)

    def cancel(self) -> None:
        """Cancel the timer because the server has gone down."""
        self._deadline = self._armed = inf

    def _fire(self, armed: float) -> None:
        if armed != self._armed:
            return  # An earlier deadline superseded this entry.
        self._armed = inf
        due = self._deadline if self._skew is None else self._skew.true_time(self._deadline)
        if due > self._timeline.now:
            self.wake_at(self._deadline)
            return
        # Correct for rounding error. Otherwise, the server would keep rescheduling its timer for the current instant.
        if self.now() < self._deadline:
            self._skew = ClockModel(self._timeline.now, self._deadline, self._skew.rate if self._skew else 1.0)
        self._deadline = inf
        self.schedule_turn()

    def _take_turn(self) -> None:
        self._turn_due = False
        self._turn()

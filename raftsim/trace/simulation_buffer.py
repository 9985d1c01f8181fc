"""Retain a running simulation's recent events for the web UI."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from raftsim.trace.causes import Causes
from raftsim.trace.event_json import compact, plain
from raftsim.trace.events import Event
from raftsim.trace.file import Header
from raftsim.trace.recent_events import RecentEvents, encode_unnumbered


class SimulationBuffer(RecentEvents):
    """An observer that retains recent events. Call it with every event, and call `turn` periodically between events.

    `so_far` returns the current state as events. `judged` returns the time at which each invariant was first checked.
    `show` converts an event's subject to plain data.
    """

    def __init__(
        self,
        header: Header,
        so_far: Callable[[], Iterable[Event]],
        judged: Callable[[], Mapping[str, float]],
        show: Callable[[object], Any] = plain,
    ) -> None:
        super().__init__(header, lambda: map(self._text, so_far()), judged)
        self._show = show
        self._causes = Causes()

    def __call__(self, event: Event) -> None:
        self.add(event.time, self._causes(self.count + 1, event), self._text(event))

    def number(self, time: float, nth: int) -> int | None:
        """Return the sequence number of the `nth` event at exactly `time`, or None if it has been evicted."""
        start = compact({"time": time})[1:-1] + ","
        same_time = (seq for chapter in self._kept for seq, _, rest in chapter.events if rest.startswith(start))
        return next((seq for position, seq in enumerate(same_time, 1) if position == nth), None)

    def _text(self, event: Event) -> str:
        return encode_unnumbered(event.time, event.node, event.kind, self._show(event.subject))

"""An event stream delivers every change in order, or else it closes."""

from typing import Final

from raftsim.machine.variables import TOPIC
from raftsim.server.change_events import ANY, EventFilter, Events, Gap
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import WATCHES
from raftsim.storm.promises.received import Report
from raftsim.trace.events import APPLY, Event

_VARIABLES: Final = EventFilter({TOPIC: frozenset({ANY})}, ANY)
_NO_VARIABLE: Final = ("get", "", "")  # Its result has the index of the last change to any variable.
_CHANGES_PER_CONNECTION: Final = 8


class _Stream:
    """A subscriber that reads whenever it's woken, and reconnects as the manual advises."""

    def __init__(self) -> None:
        self.events = Events()
        self.index: int | None = None  # of the last change, or None if there has been none since the stream closed
        self.problem = ""
        self._changes = 0
        self._subscriber = self.events.follow(_VARIABLES, 0, self._read)

    def _read(self) -> None:
        try:
            indexes = [batch.index for batch in self._subscriber.take()]
        except Gap:
            self._resubscribe(0)
            self.index, self._changes = None, 0
            return
        for index in indexes:
            previous, self.index = self.index, index
            self._changes += 1
            if previous is not None and index <= previous:
                self.problem = f"streamed index {index} again or out of order. Its stream was at index {previous}"
            elif previous is not None and self._changes % _CHANGES_PER_CONNECTION == 0:
                self._reconnect(previous, index)

    def _resubscribe(self, index: int) -> None:
        self._subscriber.leave()
        self._subscriber = self.events.follow(_VARIABLES, index, self._read)

    def _reconnect(self, previous: int, latest: int) -> None:
        self._resubscribe(previous)
        if (indexes := [batch.index for batch in self._subscriber.take()]) != [previous, latest]:
            self.problem = f"resumed a stream at index {previous} with the changes {indexes}, not {[previous, latest]}"


class Streams:
    """Follows only the first server's stream, because reporting changes slows down every apply."""

    def __init__(self, world: World, report: Report) -> None:
        self._host = world.hosts[world.names[0]]
        self._report = report
        self._incarnation = 0  # of the process that `_stream` belongs to
        self._stream: _Stream | None = None
        world.listeners[APPLY].append(self._before_apply)

    def _before_apply(self, event: Event) -> None:
        host = self._host
        if event.node != host.name or host.node is None or not host.node.layers.is_standard:
            return
        if self._incarnation != host.incarnation:
            self._incarnation, self._stream = host.incarnation, _Stream()
            if not host.try_listen(self._stream.events):
                self._stream = None
        if self._stream is not None and host.new_listener is None:  # A state machine only has one listener.
            self._check(self._stream, host.node.continuity.query(_NO_VARIABLE)["index"])

    def _check(self, stream: _Stream, index: int) -> None:
        if stream.problem:
            self._report(WATCHES, self._host.name, stream.problem)
        elif stream.index is not None and index != stream.index:
            problem = f"has a change at index {index}, but its event stream is still open at index {stream.index}"
            self._report(WATCHES, self._host.name, problem)
        stream.index = index

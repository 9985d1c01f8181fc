"""Buffer a live server's recent events for clients that stream them.

Events are stored in a ring buffer. When there are no clients, nothing is stored and an event costs almost nothing.

A server that exceeds the message rate limit skips message events for the rest of that second. Responses that contain
long lists are always skipped. Role, log, and commit events are never skipped. An idle server skips most heartbeats and
their replies, unless a client has requested them. The rounds that it keeps are whole, and show that the leader worked.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.causes import INPUTS, Causes
from raftsim.trace.event_json import compact, plain
from raftsim.trace.events import Event

MAX_RECORDS: Final = 8192
MAX_BYTES: Final = 16 << 20
MAX_MESSAGES_PER_S: Final = 2000
MAX_LISTED: Final = 100  # items per list in a response
LINGER_S: Final = 30.0  # How long recording continues after the last client leaves, so that the client can reconnect.
RELAYS: Final = 256  # number of relayed requests whose causes are tracked
TURN_S: Final = 0.002  # maximum gap between events in the same turn
IDLE_S: Final = 1.0  # Time with only heartbeats and pings after which a server is considered idle.
IDLE_ROUNDS: Final = 10  # An idle server keeps one in this many rounds of heartbeats.
_MESSAGES: Final = frozenset(
    {events.SEND, events.DELIVER, events.DROP, events.DUPLICATE, events.REQUEST, events.OUTCOME, events.READ}
)

NumberedLine = tuple[int, str]  # (number, line)


class EventsMissed(Exception):
    """Some of the requested events have been evicted. The client must start over from the current state."""


class ServerEventBuffer:
    """One server's event buffer.

    `acts` maps each event kind to its handler. `now` returns the time in seconds since the Unix epoch.
    """

    def __init__(self, node: str, now: Callable[[], float]) -> None:
        self.acts: Final[Mapping[str, Callable[[Any], None]]] = {
            kind: partial(self._add_event, kind) for kind in events.SERVER_EVENTS + events.RUNTIME_EVENTS
        }
        self.last = 0  # the number of the newest record
        self._node = node
        self._now = now
        self._ring: deque[NumberedLine] = deque()
        self._bytes = 0
        self._listeners: dict[
            Callable[[], None], bool
        ] = {}  # each client's callback -> whether it wants all heartbeats
        self._last_active_at = 0.0  # time of the last event other than a heartbeat or ping
        self._round = -1  # the round of the last recorded Append
        self._until = 0.0  # when recording stops if there are no clients
        self._causes = Causes(RELAYS)
        self._turn = 0.0  # start time of the current turn
        self._last_event_at = 0.0  # time of the last recorded event
        self._relayed: object = None  # the request in the last DELIVER event, which is handled in the same turn
        self._second = 0
        self._messages = 0

    def follow(self, wake: Callable[[], None], *, heartbeats: bool = True) -> None:
        """Call `wake` for every new event until `leave` is called. It may be called in the middle of a turn."""
        if not self._listeners and self._now() > self._until:
            self._forget()
        self._listeners[wake] = heartbeats

    def leave(self, wake: Callable[[], None]) -> None:
        self._listeners.pop(wake, None)
        self._until = self._now() + LINGER_S

    def since(self, number: int) -> list[NumberedLine]:
        """Return the records after `number`. Raises EventsMissed."""
        oldest = self.last - len(self._ring)
        if not oldest <= number <= self.last:
            raise EventsMissed
        return [self._ring[position] for position in range(number - oldest, len(self._ring))]

    def now(self, kind: str, subject: object) -> dict[str, Any]:
        """Build a record that describes current state. It shares the newest event's number."""
        return self._record(self._now(), self.last, kind, subject, None)

    def _record(self, time: float, seq: int, kind: str, subject: object, cause: int | None) -> dict[str, Any]:
        node = "" if kind == events.FAULT else self._node  # A fault's fields name its server.
        record = {"time": time, "seq": seq, "node": node, "kind": kind, "cause": cause}
        return {**record, "fields": plain(subject)}

    def _add_event(self, kind: str, subject: Any) -> None:
        if not self._listeners and not self._until:
            return
        now = self._now()
        if not self._listeners and now > self._until:
            self._forget()
            self._until = 0.0
            return
        name = type(subject).__name__
        is_heartbeat = name == "AppendReply" or (name == "Append" and not subject.entries)
        if is_heartbeat:
            is_idle = now - self._last_active_at > IDLE_S
            is_kept = subject.round <= self._round or subject.round % IDLE_ROUNDS == 0
            if is_idle and not is_kept and self._listeners and not any(self._listeners.values()):
                return
        elif name != "Ping":
            self._last_active_at = now
        if kind in _MESSAGES and (self._is_busy(int(now)) or (kind == events.OUTCOME and _is_long(subject[1].value))):
            return
        if name == "Append":
            self._round = subject.round
        if kind == events.DELIVER:
            self._relayed = getattr(subject, "request", None)
        is_relayed = kind == events.REQUEST and subject[1] is self._relayed
        if not is_relayed and (kind in INPUTS or now - self._last_event_at > TURN_S):
            self._turn = max(now, self._turn)
        self._last_event_at = now
        self.last += 1
        cause = self._causes(self.last, Event(self._turn, self._node, kind, subject))
        try:
            line = compact(self._record(self._turn, self.last, kind, subject, cause))
        except RecursionError:  # a client sent deeply nested data, which must not stop the server
            self._forget()
            return
        line = line.encode(errors="replace").decode()  # lone surrogates can't be streamed as UTF-8
        self._ring.append((self.last, line))
        self._bytes += len(line)
        while len(self._ring) > MAX_RECORDS or self._bytes > MAX_BYTES:
            self._bytes -= len(self._ring.popleft()[1])
        for wake in self._listeners:
            wake()

    def _is_busy(self, second: int) -> bool:
        if second != self._second:
            self._second = second
            self._messages = 0
        self._messages += 1
        return self._messages > MAX_MESSAGES_PER_S

    def _forget(self) -> None:
        """Drop all records, and skip an event number so that returning clients notice the gap."""
        self._ring.clear()
        self._bytes = 0
        self.last += 1
        self._causes = Causes(RELAYS)


def _is_long(value: object) -> bool:
    """Return whether an outcome's value contains a list of over MAX_LISTED items, which would be slow to record."""
    if not isinstance(value, dict):
        return False
    for part in value.values():
        if isinstance(part, Sequence) and not isinstance(part, str):
            for _ in islice(part, MAX_LISTED, None):  # stops at the first item beyond the limit
                return True
    return False

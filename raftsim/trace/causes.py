"""Finds the cause of each event while a run is recorded.

A server acts only in turns, and each turn has an input (a message, a completed write, a request), which is recorded at
the same instant: that input is the cause. An event without a cause is a root: a timer, a client's request, or a fault.
Changes of role are recorded before the messages of their turn, but the last messages of a leader are from the time
before it stepped down.
Messages have no numbers. They are recognised by identity: the delivered object is the one that was sent.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.events import Event

MAX_ON_THEIR_WAY: Final = 65_536  # above this, the oldest message is forgotten: its delivery has no cause

# Inputs, each of which starts a new turn
INPUTS: Final = frozenset({events.DELIVER, events.SYNCED, events.REQUEST, events.START, events.RESUME})
# Later events of the same turn are caused by the last of these
_STEMS: Final = INPUTS | {events.ROLE, events.HALT, events.ERROR}
_BY_LEADERS: Final = frozenset({"Append", "Install", "TimeoutNow"})  # messages that only a leader sends
# These can be caused by a fault
_DONE_TO: Final = frozenset({events.START, events.CRASH, events.WIPE, events.PAUSE, events.RESUME, events.HALT})


@dataclass(slots=True)
class _Server:
    time: float = -1.0  # the time of the stem
    stem: int | None = None
    leads: bool = False
    stem_as_leader: int | None = None  # the last stem at which it was the leader
    newest: int | None = None  # the cause of an outcome: the stem, or a later APPLY or READ
    outcome: tuple[float, int | None] = (-1.0, None)  # the time of the last outcome, and its event
    commit: int | None = None
    writes: deque[tuple[int, int]] = field(default_factory=deque)  # (sequence number of the write, its event)
    asked: dict[int, int] = field(default_factory=dict)  # request number -> its event


class Causes:
    """Call it with every event, in order, and its number. It returns the number of the cause, or None.

    `remembered`: the number of messages in transit that are kept in memory; the default is MAX_ON_THEIR_WAY.
    """

    def __init__(self, remembered: int = 0) -> None:
        self._remembered = remembered or MAX_ON_THEIR_WAY
        self._servers: dict[str, _Server] = {}
        self._on_their_way: OrderedDict[int, tuple[object, int, int]] = OrderedDict()  # by `id`
        self._fault: tuple[float, int, tuple[str, ...]] = (-1.0, 0, ())
        self._copied_at = -1.0  # the time at which copies of held messages were delivered last
        self._rules: dict[str, Callable[[_Server, int, Any], int | None]] = {
            events.SEND: self._send,
            events.DELIVER: self._deliver,
            events.DROP: self._drop,
            events.DUPLICATE: self._duplicate,
            events.SYNCED: _synced,
            events.COMMIT: _commit,
            events.APPLY: _apply,
            events.READ: _read,
            events.REQUEST: self._request,
            events.OUTCOME: self._outcome,
            events.WRITE: _write,
        }

    def __call__(self, seq: int, event: Event) -> int | None:
        kind = event.kind
        if kind == events.FAULT:
            self._fault = event.time, seq, tuple(event.subject)
            if self._fault[2][:2] == ("held", "duplicate"):
                self._copied_at = event.time
            return None
        server = self._servers.get(event.node)
        if server is None:
            server = self._servers[event.node] = _Server()
        if server.time != event.time:
            server.stem = server.stem_as_leader = server.newest = None
        rule = self._rules.get(kind)
        cause = server.stem if rule is None else rule(server, seq, event.subject)
        if kind in _DONE_TO:
            cause = self._hand(event, server)
            if kind in (events.CRASH, events.START):
                server.writes.clear()
                server.asked.clear()
        if kind == events.DELIVER and event.time == self._copied_at and cause is not None:
            self._put(event.subject, cause)  # the message itself is still held
        if kind == events.ROLE:
            server.leads = event.subject.role == "leader"
        if kind in _STEMS:
            server.time = event.time
            server.stem = seq
            server.newest = seq
            if server.leads:
                server.stem_as_leader = seq
        return cause

    def _hand(self, event: Event, server: _Server) -> int | None:
        """The fault that did this to the server at this time. A crash can also follow from an error or a halt."""
        time, seq, words = self._fault
        if time == event.time and event.node in words:
            return seq
        return server.stem if event.kind == events.CRASH else None

    # messages, requests and outcomes

    def _send(self, server: _Server, seq: int, message: Any) -> int | None:
        """The data for a client have the outcome of the same instant as their cause."""
        self._put(message, seq)
        if hasattr(message, "connection"):  # a packet
            time, outcome = server.outcome
            return outcome if server.stem is not None and time == server.time else server.stem
        return server.stem_as_leader if type(message).__name__ in _BY_LEADERS else server.stem

    def _deliver(self, _: _Server, seq: int, message: Any) -> int | None:
        """A relayed request or outcome has no SEND event: the cause is the REQUEST or OUTCOME that it carries."""
        carried = getattr(message, "request", None) or getattr(message, "outcome", None)
        if carried is None:
            return self._take(message)
        cause = self._find(carried)
        if cause is None:
            self._put(carried, seq)  # from a server without a trace, or without a client
        return cause

    def _drop(self, _: _Server, __: int, subject: Any) -> int | None:
        message, _reason = subject
        return self._take(message)

    def _duplicate(self, _: _Server, __: int, message: Any) -> int | None:
        sent = self._on_their_way.get(id(message))
        if sent is None:
            return None
        self._on_their_way[id(message)] = message, sent[1], sent[2] + 1
        return sent[1]

    def _request(self, server: _Server, seq: int, subject: Any) -> int | None:
        number, request = subject
        relayed = self._find(request)
        server.asked[number] = seq
        if relayed is None:
            self._put(request, seq)
            return None
        return server.stem

    def _outcome(self, server: _Server, seq: int, subject: Any) -> int | None:
        number, outcome = subject
        asked = server.asked.pop(number, None)
        self._put(outcome, seq)
        server.outcome = server.time, seq
        return asked if server.newest is None else server.newest

    def _put(self, thing: object, seq: int) -> None:
        self._on_their_way[id(thing)] = thing, seq, 1
        if len(self._on_their_way) > self._remembered:
            self._on_their_way.popitem(last=False)

    def _find(self, thing: object) -> int | None:
        sent = self._on_their_way.get(id(thing))
        return None if sent is None else sent[1]

    def _take(self, message: object) -> int | None:
        """One copy of `message` was delivered or lost."""
        sent = self._on_their_way.pop(id(message), None)
        if sent is None:
            return None
        if sent[2] > 1:
            self._on_their_way[id(message)] = message, sent[1], sent[2] - 1
        return sent[1]


def _write(server: _Server, seq: int, write: Any) -> int | None:
    server.writes.append((write.seq, seq))
    return server.stem


def _synced(server: _Server, _: int, durable: int) -> int | None:
    cause = None
    while server.writes and server.writes[0][0] <= durable:
        cause = server.writes.popleft()[1]
    return cause


def _commit(server: _Server, seq: int, _: Any) -> int | None:
    server.commit = seq
    return server.stem


def _apply(server: _Server, seq: int, _: Any) -> int | None:
    server.newest = seq
    return server.commit


def _read(server: _Server, seq: int, _: Any) -> int | None:
    server.newest = seq
    return server.stem

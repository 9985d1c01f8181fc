"""Determine the cause of each event while a run is being recorded.

A server acts only in turns. Each turn has an input (a message, a completed write, or a request) that is recorded at the
same instant, and that input is the cause of the turn's events. An event with no cause is a root cause, such as a timer,
a client request, or a fault.

Role changes are recorded before the messages of the same turn. However, a leader's last messages were produced before
it stepped down, so the role change isn't their cause.

Messages aren't numbered. They're matched by identity, because the delivered object is the same one that was sent.
"""

from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.events import Event

# Maximum number of in-flight messages to track. If a message is evicted (oldest first), its delivery is recorded with
# no cause.
MAX_IN_FLIGHT: Final = 65_536

# Each of these inputs starts a new turn.
INPUTS: Final = frozenset({events.DELIVER, events.SYNCED, events.REQUEST, events.START, events.RESUME})
# A trigger is the cause of the events that follow it in the same turn, up to the next trigger.
_TRIGGERS: Final = INPUTS | {events.ROLE, events.HALT, events.ERROR}
_LEADER_MESSAGES: Final = frozenset({"Append", "Install", "TimeoutNow"})  # messages that only a leader sends
# Events that can be caused by a fault.
_FAULT_EFFECTS: Final = frozenset({events.START, events.CRASH, events.WIPE, events.PAUSE, events.RESUME, events.HALT})


@dataclass(slots=True)
class _Server:
    time: float = -1.0  # when the latest trigger occurred
    trigger: int | None = None
    is_leader: bool = False
    leader_trigger: int | None = None  # the latest trigger at which the server was the leader
    newest: int | None = None  # the cause of an outcome: the trigger, or a later APPLY or READ
    outcome: tuple[float, int | None] = (-1.0, None)  # time and event number of the latest outcome
    relayed: object = None  # the request that the latest input carried, if that input was a relay
    commit: int | None = None
    writes: deque[tuple[int, int]] = field(default_factory=deque)  # (write number, event number)
    requests: dict[int, int] = field(default_factory=dict)  # request number -> event number


class Causes:
    """A callable that takes each numbered event, in order, and returns the event number of its cause, or None.

    `capacity` is the maximum number of in-flight messages to track. It defaults to MAX_IN_FLIGHT.
    """

    def __init__(self, capacity: int = 0) -> None:
        self._capacity = capacity or MAX_IN_FLIGHT
        self._servers: dict[str, _Server] = {}
        self._in_flight: OrderedDict[int, tuple[object, int, int]] = OrderedDict()  # keyed by `id`
        self._fault: tuple[float, int, tuple[str, ...]] = (-1.0, 0, ())
        self._copied_at = -1.0  # when copies of held messages were last delivered
        self._handlers: dict[str, Callable[[_Server, int, Any], int | None]] = {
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
            server.trigger = server.leader_trigger = server.newest = server.relayed = None
        handler = self._handlers.get(kind)
        cause = server.trigger if handler is None else handler(server, seq, event.subject)
        if kind in _FAULT_EFFECTS:
            cause = self._causing_fault(event, server)
            if kind in (events.CRASH, events.START):
                server.writes.clear()
                server.requests.clear()
        if kind == events.DELIVER and event.time == self._copied_at and cause is not None:
            self._put(event.subject, cause)  # the original is still held
        if kind in INPUTS:
            server.relayed = getattr(event.subject, "request", None)
        if kind == events.ROLE:
            server.is_leader = event.subject.role == "leader"
        if kind in _TRIGGERS:
            server.time = event.time
            server.trigger = seq
            server.newest = seq
            if server.is_leader:
                server.leader_trigger = seq
        return cause

    def _causing_fault(self, event: Event, server: _Server) -> int | None:
        """Return the fault that caused this event, if any. A crash can also be caused by an error or a halt."""
        time, seq, words = self._fault
        if time == event.time and event.node in words:
            return seq
        return server.trigger if event.kind == events.CRASH else None

    # Messages, requests, and outcomes

    def _send(self, server: _Server, seq: int, message: Any) -> int | None:
        """Return the cause of a sent message. Data sent to a client is caused by the outcome at the same instant."""
        self._put(message, seq)
        if hasattr(message, "connection"):  # a packet
            time, outcome = server.outcome
            return outcome if server.trigger is not None and time == server.time else server.trigger
        return server.leader_trigger if type(message).__name__ in _LEADER_MESSAGES else server.trigger

    def _deliver(self, _: _Server, seq: int, message: Any) -> int | None:
        """Return the cause of a delivery.

        A relayed request or outcome has no SEND event, so its cause is the REQUEST or OUTCOME that it carries.
        """
        carried = getattr(message, "request", None) or getattr(message, "outcome", None)
        if carried is None:
            return self._pop(message)
        cause = self._find(carried)
        if cause is None:
            self._put(carried, seq)  # the sender has no trace, or no client made the request
        return cause

    def _drop(self, _: _Server, __: int, subject: Any) -> int | None:
        message, _reason = subject
        return self._pop(message)

    def _duplicate(self, _: _Server, __: int, message: Any) -> int | None:
        sent = self._in_flight.get(id(message))
        if sent is None:
            return None
        self._in_flight[id(message)] = message, sent[1], sent[2] + 1
        return sent[1]

    def _request(self, server: _Server, seq: int, subject: Any) -> int | None:
        """Return the relay that carried this request, or None if it came from a client.

        Having seen the request before doesn't make it a relay, because a client's retry is the same object.
        """
        number, request = subject
        server.requests[number] = seq
        if request is server.relayed:
            return server.trigger
        self._put(request, seq)
        return None

    def _outcome(self, server: _Server, seq: int, subject: Any) -> int | None:
        number, outcome = subject
        request_seq = server.requests.pop(number, None)
        self._put(outcome, seq)
        server.outcome = server.time, seq
        return request_seq if server.newest is None else server.newest

    def _put(self, item: object, seq: int) -> None:
        self._in_flight[id(item)] = item, seq, 1
        if len(self._in_flight) > self._capacity:
            self._in_flight.popitem(last=False)

    def _find(self, item: object) -> int | None:
        sent = self._in_flight.get(id(item))
        return None if sent is None else sent[1]

    def _pop(self, message: object) -> int | None:
        """Account for one delivered or lost copy of `message`, and return the event that sent it."""
        sent = self._in_flight.pop(id(message), None)
        if sent is None:
            return None
        if sent[2] > 1:
            self._in_flight[id(message)] = message, sent[1], sent[2] - 1
        return sent[1]


def _write(server: _Server, seq: int, write: Any) -> int | None:
    server.writes.append((write.seq, seq))
    return server.trigger


def _synced(server: _Server, _: int, durable: int) -> int | None:
    cause = None
    while server.writes and server.writes[0][0] <= durable:
        cause = server.writes.popleft()[1]
    return cause


def _commit(server: _Server, seq: int, _: Any) -> int | None:
    server.commit = seq
    return server.trigger


def _apply(server: _Server, seq: int, _: Any) -> int | None:
    server.newest = seq
    return server.commit


def _read(server: _Server, seq: int, _: Any) -> int | None:
    server.newest = seq
    return server.trigger
